#include "conclave/gateway_core/kv_request.hpp"
#include "services.hpp"

namespace conclave::gateway {
namespace {

/// Puts a command into the log and answers with its outcome, which is of the kind that was promised for it.
template <class Result, class Answer>
void change(const CallContext& context, const mvcc::CommandBody& command, const CallerPtr& caller) {
  carry_out(context, caller->identity(), command, [caller](const Outcome& outcome) {
    if (!outcome.has_value()) return caller->refuse(outcome.error());
    auto answer = answer_of<Answer>(outcome->head);
    write(std::get<Result>(outcome->body), answer);
    caller->answer(answer);
  });
}

/// A transaction on its way, with what its plan points into.
struct PlannedTxn {
  Ask<etcdserverpb::TxnRequest> ask;
  Arena arena;
  TxnPlan plan;
};
using PlannedTxnPtr = std::shared_ptr<PlannedTxn>;

void answer_txn(const PlannedTxn& planned, const Head& head, const mvcc::ResponseBody& outcome, const CallerPtr& caller) {
  auto answer = answer_of<etcdserverpb::TxnResponse>(head);
  write(std::get<mvcc::TxnResult>(outcome), *planned.ask, head.revision, answer);
  caller->answer(answer);
}

void read_txn(const CallContext& context, const PlannedTxnPtr& planned, const CallerPtr& caller) {
  context.link.ask_patiently(
      caller->identity(), [planned] { return read_of(planned, planned->plan.op, planned->plan.serializable); },
      [&context, planned, caller](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
        if (const auto* refused = refused_in(body)) return caller->refuse(api_error(*refused));
        const mvcc::Response* response = response_in(body);
        answer_txn(*planned, context.head(header, response->revision), response->body, caller);
      });
}

void write_txn(const CallContext& context, const PlannedTxnPtr& planned, const CallerPtr& caller) {
  carry_out(context, caller->identity(), mvcc::Op{planned->plan.op}, [planned, caller](const Outcome& outcome) {
    if (!outcome.has_value()) return caller->refuse(outcome.error());
    answer_txn(*planned, outcome->head, outcome->body, caller);
  });
}

/// Old revisions cannot be read by what goes through the log. Those that cannot be read at all have etcd's answer.
void refuse_old_ranges(const CallContext& context, const PlannedTxnPtr& planned, const CallerPtr& caller) {
  context.link.ask(
      caller->identity(), engine::StatusRequest{},
      [planned, caller](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
        const auto* status = std::get_if<engine::StatusReply>(&body);
        if (planned->plan.newest_at > header.revision) return caller->refuse(api_error(Errc::future_revision, {}));
        if (status != nullptr && planned->plan.oldest_at < status->compacted) return caller->refuse(api_error(Errc::compacted, {}));
        caller->refuse(
            {Code::unimplemented, "conclave: a range at an old revision in a transaction that changes something is not supported"});
      });
}

}  // namespace

void put(const CallContext& context, const Ask<etcdserverpb::PutRequest>& ask, const CallerPtr& caller) {
  Problem problem;
  const mvcc::PutOp op = put_op(*ask, problem);
  if (problem) return caller->refuse(*problem);
  change<mvcc::PutResult, etcdserverpb::PutResponse>(context, mvcc::Op{op}, caller);
}

void delete_range(const CallContext& context, const Ask<etcdserverpb::DeleteRangeRequest>& ask, const CallerPtr& caller) {
  Problem problem;
  const mvcc::DeleteOp op = delete_op(*ask, problem);
  if (problem) return caller->refuse(*problem);
  change<mvcc::DeleteResult, etcdserverpb::DeleteRangeResponse>(context, mvcc::Op{op}, caller);
}

void txn(const CallContext& context, const Ask<etcdserverpb::TxnRequest>& ask, const CallerPtr& caller) {
  const auto planned = std::make_shared<PlannedTxn>();
  planned->ask = ask;
  Problem problem;
  planned->plan = plan_txn(*ask, planned->arena, problem);
  // The state machine adds up what is in the transactions within it; etcd counts each by itself.
  if (!problem && planned->plan.operations > context.settings.limits.txn_operations_max)
    note(problem, Code::invalid_argument, "etcdserver: too many operations in txn request");
  if (problem) return caller->refuse(*problem);
  if (!planned->plan.changes) return read_txn(context, planned, caller);
  if (!planned->plan.newest_at.is_zero()) return refuse_old_ranges(context, planned, caller);
  write_txn(context, planned, caller);
}

/// The machine is content with a revision that was compacted already; etcd says so. An answer always means that the entry was
/// applied, so `physical` makes no difference.
void compact(const CallContext& context, const Ask<etcdserverpb::CompactionRequest>& ask, const CallerPtr& caller) {
  if (ask->revision() < 0) return caller->refuse(api_error(Errc::compacted, {}));
  const mvcc::Compact command{Revision(static_cast<std::uint64_t>(ask->revision()))};
  context.link.ask(caller->identity(), engine::StatusRequest{},
                   [&context, command, caller](const engine::ReplyHeader&, const engine::ReplyBody& body) {
                     const auto* status = std::get_if<engine::StatusReply>(&body);
                     if (status != nullptr && command.revision <= status->compacted)
                       return caller->refuse(api_error(Errc::compacted, {}));
                     carry_out(context, caller->identity(), command, [command, caller](const Outcome& outcome) {
                       if (!outcome.has_value()) return caller->refuse(outcome.error());
                       // Somebody else was first, or this member had not heard of it yet.
                       if (std::get<mvcc::Compacted>(outcome->body).revision > command.revision)
                         return caller->refuse(api_error(Errc::compacted, {}));
                       caller->answer(answer_of<etcdserverpb::CompactionResponse>(outcome->head));
                     });
                   });
}

}  // namespace conclave::gateway
