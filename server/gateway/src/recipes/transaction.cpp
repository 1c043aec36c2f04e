#include "transaction.hpp"

#include "conclave/base/name_hash.hpp"
#include "conclave/recipes_core/names.hpp"
#include "conclave/recipes_core/queue_transaction.hpp"

namespace conclave::gateway::served {
namespace {

Result<Op> delete_op(const api::Transaction::Delete& one) {
  if (!one.prefix()) return DeleteOp{Keys::one(one.key()), false};
  constexpr std::string_view recipes = "/conclave";
  if (one.key().size() < recipes.size() && recipes.starts_with(one.key()))
    return fail(Errc::invalid_argument, "deleting the prefix '" + one.key() + "' would also delete all locks and queues");
  return DeleteOp{Keys::prefix(one.key()), false};
}

Result<Op> push_op(const RecipeCall& call, const api::Transaction::Push& one, std::string default_id) {
  if (auto valid = core::check_name(one.queue()); !valid) return fail(valid.error());
  core::PushRequest request = push_request_of(one.item());
  if (request.id.empty()) request.id = std::move(default_id);
  return core::push_op({core::directory_of("queue", one.queue())}, std::move(request), call.attempt.owner,
                       call.store->wall_millis());
}

}  // namespace

Compare has_revision(const std::string& key, std::int64_t revision) {
  return Compare::mod_revision_is(key, Revision(static_cast<std::uint64_t>(revision)));
}

core::PushRequest push_request_of(const api::PushRequest::Item& item) {
  core::PushRequest request{
      .body = item.body(), .id = item.id(), .priority = item.priority(), .delay = milliseconds(item.delay_ms())};
  if (item.max_attempts() != 0) request.attempts_max = item.max_attempts();
  return request;
}

void add_pushed(const std::vector<core::Pushed>& pushed, google::protobuf::RepeatedPtrField<api::PushResponse::Item>& to) {
  for (const core::Pushed& one : pushed) {
    api::PushResponse::Item& item = *to.Add();
    item.set_id(one.id);
    item.set_duplicate(!one.is_new);
  }
}

api::WriteResponse response_of(const core::Applied& applied) {
  api::WriteResponse response;
  response.set_changed(true);
  response.set_revision(signed_of(applied.revision));
  add_pushed(applied.pushed, *response.mutable_pushed());
  return response;
}

Served<std::vector<Op>> operations_of(RecipeCall& call, const api::Transaction& transaction, std::string name, Reserve reserve) {
  Txn txn;
  for (const api::Transaction::Condition& condition : transaction.conditions())
    txn.when(has_revision(condition.key(), condition.revision()));
  for (const api::Transaction::Delete& one : transaction.deletes()) {
    Result<Op> op = delete_op(one);
    if (!op) co_return fail(op.error());
    txn.then(std::move(*op));
  }
  const std::string id_prefix = std::to_string(NameHash().add(name).value()) + "-";
  for (const api::Transaction::Push& one : transaction.pushes()) {
    Result<Op> op = push_op(call, one, id_prefix + std::to_string(txn.success.size()));
    if (!op) co_return fail(op.error());
    txn.then(std::move(*op));
  }
  Result<LeaseId> lease = LeaseId();
  if (transaction.ttl_ms() != 0) {
    if (transaction.puts().empty()) co_return fail(Errc::invalid_argument, "ttl_ms applies to puts, and the transaction has none");
    const auto ttl =
        client::clamp_span(milliseconds(static_cast<std::int64_t>(std::min<std::uint64_t>(transaction.ttl_ms(), INT64_MAX))));
    lease = co_await core::grant_delay(*call.store, ttl, "keys with ttl_ms", core::with_reserve(call.attempt.call, reserve));
    if (!lease) co_return fail(lease.error());
  }
  for (const api::Transaction::Put& one : transaction.puts()) txn.then(PutOp{one.key(), one.value(), *lease});
  co_return std::vector<Op>{std::move(txn)};
}

}  // namespace conclave::gateway::served
