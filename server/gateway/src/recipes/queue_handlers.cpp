#include "conclave/base/name_hash.hpp"
#include "conclave/recipes_core/names.hpp"
#include "transaction.hpp"

namespace conclave::gateway::served {

namespace {

using core::served::Settlement;

core::QueueKeys queue_keys(const std::string& name) { return {core::directory_of("queue", name)}; }

Result<void> check_batch(int size, const char* field) {
  constexpr int batch_max = 1000;
  if (size >= 1 && size <= batch_max) return {};
  return fail(Errc::invalid_argument, std::string(field) + " must have 1 to " + std::to_string(batch_max) + " entries");
}

using GuardTexts = google::protobuf::RepeatedPtrField<std::string>;

Served<core::Applied> settle(RecipeCall& call, const std::string& name, const GuardTexts& texts, Settlement how) {
  const auto guards = check_batch(texts.size(), "guards").and_then([&] { return guards_of(texts); });
  if (!guards) co_return fail(guards.error());
  Result<core::Applied> done = co_await core::served::settle(call.attempt, queue_keys(name), *guards, std::move(how));
  call.may_be_partly_applied = !call.store->warning().empty();  // the only warning of these calls
  co_return done;
}

std::uint64_t digest_of(const api::AcknowledgeRequest& request) {
  NameHash digest;
  for (const api::AcknowledgeRequest::Put& put : request.puts()) digest.add(put.key()).add(put.value());
  if (request.has_transaction()) digest.add(request.transaction().SerializeAsString());
  return digest.value();
}

}  // namespace

Served<api::PushResponse> push(RecipeCall& call, const api::PushRequest& request) {
  if (auto valid = check_batch(request.items_size(), "items"); !valid) co_return fail(valid.error());
  std::vector<core::PushRequest> items;
  for (const api::PushRequest::Item& item : request.items()) items.push_back(push_request_of(item));
  const Result<std::vector<core::Pushed>> pushed =
      co_await core::served::push(call.attempt, queue_keys(request.name()), std::move(items));
  call.may_be_partly_applied = !call.store->warning().empty();  // the only warning of a push
  if (!pushed) co_return fail(pushed.error());
  api::PushResponse response;
  add_pushed(*pushed, *response.mutable_items());
  co_return response;
}

Served<api::TakeResponse> take(RecipeCall& call, const api::TakeRequest& request) {
  const milliseconds hold_for(request.hold_for_ms());
  if (request.hold_for_ms() != 0 && (hold_for < core::delay_min || hold_for > core::delay_max))
    co_return fail(Errc::invalid_argument, "hold_for_ms must be between 2 seconds and 24 hours");
  Result<std::vector<core::served::Item>> taken =
      co_await core::served::take(call.attempt, queue_keys(request.name()), request.max_items(), hold_for);
  if (!taken) co_return fail(taken.error());
  api::TakeResponse response;
  for (core::served::Item& one : *taken) {
    api::TakeResponse::Item& item = *response.add_items();
    item.set_id(one.record.item);
    item.set_body(std::move(one.body));
    item.set_guard(guard_text(one.guard));
    item.set_attempt(count32(one.record.attempts));
    item.set_max_attempts(count32(one.record.attempts_max));
  }
  co_return response;
}

Served<api::Empty> extend(RecipeCall& call, const api::ExtendRequest& request) {
  co_return emptied(co_await settle(call, request.name(), request.guards(), {Settlement::Kind::extend}));
}

Served<api::WriteResponse> acknowledge(RecipeCall& call, const api::AcknowledgeRequest& request) {
  if ((!request.puts().empty() || request.has_transaction()) && request.guards_size() != 1)
    co_return fail(Errc::invalid_argument, "puts and a transaction go with exactly one guard");
  Settlement how{.digest = digest_of(request)};
  if (request.has_transaction()) {
    Result<std::vector<Op>> ops = co_await operations_of(call, request.transaction(), request.guards(0), Reserve::half);
    if (!ops) co_return fail(ops.error());
    how.with = std::move(*ops);
  }
  for (const api::AcknowledgeRequest::Put& put : request.puts()) how.with.emplace_back(PutOp{put.key(), put.value()});
  const Result<core::Applied> applied = co_await settle(call, request.name(), request.guards(), std::move(how));
  if (!applied) co_return fail(applied.error());
  co_return response_of(*applied);
}

Served<api::Empty> reject(RecipeCall& call, const api::RejectRequest& request) {
  const auto kind = request.untouched() ? Settlement::Kind::release : Settlement::Kind::reject;
  Settlement how{kind, {}, milliseconds(request.delay_ms()), request.reason()};
  co_return emptied(co_await settle(call, request.name(), request.guards(), std::move(how)));
}

Served<api::CountResponse> count(RecipeCall& call, const api::NameRequest& request) {
  const core::WorkQueue queue(call.hub(), {}, queue_keys(request.name()).directory);
  const Result<core::QueueCounts> counts = co_await queue.counts(call.attempt.call);
  if (!counts) co_return fail(counts.error());
  api::CountResponse response;
  response.set_ready(count32(counts->ready));
  response.set_taken(count32(counts->taken));
  response.set_delayed(count32(counts->delayed));
  response.set_returning(count32(counts->returning));
  response.set_dead(count32(counts->dead));
  co_return response;
}

}  // namespace conclave::gateway::served
