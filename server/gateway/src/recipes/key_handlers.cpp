#include "conclave/base/parse_number.hpp"
#include "conclave/recipes_core/queue_transaction.hpp"
#include "timeline_header.hpp"
#include "transaction.hpp"

namespace conclave::gateway::served {
namespace {

Served<api::WriteResponse> write_once(RecipeCall& call, const api::WriteId& id, Write write) {
  if (auto valid = identify_write(call, id); !valid) co_return fail(valid.error());
  const auto* const txn = std::get_if<Txn>(&write.body);
  Result<std::vector<core::PushInTxn>> pushes;
  if (txn != nullptr) pushes = core::pushes_in(*txn);
  if (!pushes) co_return fail(pushes.error());
  const Result<Reply> reply = co_await core::execute(*call.store, std::move(write), call.attempt.call);
  if (!reply) co_return fail(reply.error());
  if (core::txn_succeeded(*reply).value_or(false))
    co_return (co_await core::applied_with(*call.store, std::move(*pushes), *reply, call.attempt.call)).transform(response_of);
  const auto* const erased = std::get_if<DeleteResult>(&reply->body);
  api::WriteResponse response;
  response.set_changed(erased != nullptr ? erased->deleted != 0 : core::txn_succeeded(*reply).value_or(true));
  response.set_revision(signed_of(reply->header.revision));
  co_return response;
}

Served<api::WriteResponse> commit(RecipeCall& call, const api::WriteId& id, const api::Transaction& transaction) {
  const std::string name = id.session() + "-" + std::to_string(id.sequence());
  Result<std::vector<Op>> ops = co_await operations_of(call, transaction, name, Reserve::none);
  if (!ops) co_return fail(ops.error());
  co_return co_await write_once(call, id, {core::all_or_nothing(std::move(*ops)), {}});
}

Served<api::WriteResponse> refuse(std::string why) { co_return fail(Errc::invalid_argument, std::move(why)); }

}  // namespace

/// Before machine version 7, a session's number comes from the log index, which a restore takes back. So its name also has the
/// timeline: otherwise a caller could get the result of somebody else's write.
void open_session(const CallContext& context, const api::OpenSessionRequest& request, const CallerPtr& caller) {
  Identity identity = caller->identity();
  identity.guards = RequestGuards();
  identity.repeats = engine::ClientRepeats::everything;
  // Recipes allow a longer owner than leases do.
  const bool fits = request.owner().size() <= context.settings.limits.owner_bytes_max;
  const mvcc::SessionOpen open{context.prng.next(), milliseconds(request.ttl_ms()), fits ? request.owner() : identity.address, {}};
  carry_out(context, identity, open, [&own = context.recipes.lineage, caller](const Outcome& outcome) {
    if (!outcome.has_value()) return caller->refuse(outcome.error());
    const LeaseId session = std::get<mvcc::SessionOpened>(outcome->body).id;
    api::OpenSessionResponse response;
    response.set_session(to_string(session) + "@" + to_string(own.cluster) + "." + to_string(own.timeline));
    caller->respond(response);
  });
}

Result<void> identify_write(RecipeCall& call, const api::WriteId& id) {
  const std::size_t at = id.session().find('@');
  const auto session = parse_whole_number<std::uint64_t>(std::string_view(id.session()).substr(0, at)).value_or(0);
  std::string timeline = at == std::string::npos ? "" : id.session().substr(at + 1);
  std::ranges::replace(timeline, '.', ' ');
  const auto mismatch = timeline_refusal(timeline, call.lineage());
  if (session == 0 || (mismatch && mismatch->code == Code::invalid_argument))
    return fail(Errc::invalid_argument, "write_id.session must be a name that session/open has returned");
  if (id.sequence() == 0 || id.first_outstanding() > id.sequence())
    return fail(Errc::invalid_argument, "write_id.sequence must be at least 1, and at least first_outstanding");
  if (mismatch && mismatch->code == Code::unavailable) return fail(Errc::no_leader);
  if (mismatch) return fail(Errc::session_expired, "the cluster was restored or replaced");
  call.store->identify_write({LeaseId(session), RequestSeq(id.sequence()), RequestSeq(id.first_outstanding())});
  return {};
}

Served<api::WriteResponse> put(RecipeCall& call, const api::PutRequest& request) {
  return write_once(call, request.write_id(), {PutOp{request.key(), request.value()}, {}});
}

Served<api::WriteResponse> erase(RecipeCall& call, const api::DeleteRequest& request) {
  return write_once(call, request.write_id(), {DeleteOp{Keys::one(request.key()), false}, {}});
}

Served<api::WriteResponse> compare_and_swap(RecipeCall& call, const api::CompareAndSwapRequest& request) {
  const api::Transaction& several = request.transaction();
  if (!request.has_transaction()) {
    Txn txn;
    txn.when(has_revision(request.key(), request.revision())).then(PutOp{request.key(), request.value()});
    return write_once(call, request.write_id(), {std::move(txn), {}});
  }
  if (!request.key().empty() || !request.value().empty() || request.revision() != 0)
    return refuse("give either a transaction, or key, value and revision");
  if (several.puts().empty() && several.deletes().empty() && several.pushes().empty())
    return refuse("the transaction has neither a put nor a delete nor a push");
  return commit(call, request.write_id(), several);
}

}  // namespace conclave::gateway::served
