#include <algorithm>
#include <utility>

#include "conclave/gateway_core/kv_request.hpp"
#include "conclave/gateway_core/past_ranges.hpp"
#include "services.hpp"

namespace conclave::gateway {
namespace {

/// Beyond this size a response is streamed. A smaller one is quicker to build as a message.
constexpr std::size_t built_bytes_max = 32 << 10;
constexpr auto streamed = EngineLink::Rows::streamed;

/// Responds with the message that `fill(message, deferred_rows)` makes of `result`.
template <class Response, class Fill>
void respond(const CallerPtr& caller, const Head& head, const mvcc::ResponsePtr& result, const Fill& fill) {
  auto response = answer_of<Response>(head);
  if (result->hidden_key_bytes == 0 && mvcc::size_of(*result) <= built_bytes_max) {
    fill(response, nullptr);
    return caller->respond(response);
  }
  DeferredRows rows;
  fill(response, &rows);
  caller->stream(response, rows, result);
}

/// Makes a read whose result may have any size, and calls `then(head, result)` unless it fails. `keep` may be destroyed on the
/// engine's thread, so it must not own anything of this thread.
template <class Query, class Then>
void read_whole(const CallContext& context, const CallerPtr& caller, std::shared_ptr<const void> keep, const Query& query,
                bool serializable, Then then) {
  const std::size_t copied_bytes_max = caller->identity().speaks_grpc ? built_bytes_max : whole_json_bytes_max;
  auto make = [keep = std::move(keep), query, serializable, copied_bytes_max] {
    engine::ClientBody read = read_of(keep, query, serializable);
    std::get<engine::ReadRequest>(read).copied_bytes_max = copied_bytes_max;
    return read;
  };
  context.link.ask_patiently(
      caller->identity(), std::move(make),
      [&context, caller, then = std::move(then)](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
        if (const auto* refused = refused_in(body)) return caller->refuse(api_error(*refused));
        const auto* result = std::get_if<mvcc::ResponsePtr>(&body);
        if (result == nullptr) return caller->refuse(unexpected_reply());
        then(context.head(header, (*result)->revision), *result);
      },
      streamed);
}

void respond_range(const CallerPtr& caller, const Head& head, const mvcc::ResponsePtr& result, std::uint64_t count) {
  respond<etcdserverpb::RangeResponse>(caller, head, result, [&](etcdserverpb::RangeResponse& response, DeferredRows* deferred) {
    const auto& rows = std::get<mvcc::RangeResult>(result->body);
    add_rows(rows, response, deferred);
    response.set_more(rows.more);
    response.set_count(static_cast<std::int64_t>(count));
  });
}

/// A transaction in progress, with the memory that its plan points into.
struct PlannedTxn {
  RequestPtr<etcdserverpb::TxnRequest> request;
  Arena arena;
  TxnPlan plan;
};
using PlannedTxnPtr = std::shared_ptr<PlannedTxn>;

void respond_txn(const PlannedTxn& planned, const Head& head, const mvcc::ResponsePtr& result, const CallerPtr& caller) {
  respond<etcdserverpb::TxnResponse>(caller, head, result, [&](etcdserverpb::TxnResponse& response, DeferredRows* deferred) {
    write(std::get<mvcc::TxnResult>(result->body), *planned.request, head.revision, response, deferred);
  });
}

void read_txn(const CallContext& context, const PlannedTxnPtr& planned, const CallerPtr& caller) {
  read_whole(context, caller, planned, planned->plan.op, planned->plan.serializable,
             [planned, caller](const Head& head, const mvcc::ResponsePtr& result) { respond_txn(*planned, head, result, caller); });
}

void write_txn(const CallContext& context, const PlannedTxnPtr& planned, const CallerPtr& caller) {
  const auto then = [planned, caller](const Outcome& outcome) {
    if (!outcome.has_value()) return caller->refuse(outcome.error());
    respond_txn(*planned, outcome->head, outcome->response, caller);
  };
  carry_out(context, caller->identity(), mvcc::Op{planned->plan.op}, then, streamed);
}

void write_txn_with_past(const CallContext& context, const PlannedTxnPtr& planned, const CallerPtr& caller) {
  const SplitTxn split = split_off_past(planned->plan.op, planned->arena);
  const auto write_present = [&context, planned, caller, present = split.present](const Head&, const mvcc::ResponsePtr& past) {
    const auto then = [planned, caller, past](const Outcome& outcome) {
      if (!outcome.has_value()) return caller->refuse(outcome.error());
      const auto joined = std::make_shared<mvcc::Response>(*outcome->response);
      auto& result = std::get<mvcc::TxnResult>(joined->body);
      result = join_results(planned->plan.op, std::get<mvcc::TxnResult>(past->body), std::move(result));
      joined->hidden_key_bytes = std::max(joined->hidden_key_bytes, past->hidden_key_bytes);
      // The engine counts the versions from disk for as long as their response lives.
      const auto both = std::make_shared<std::pair<mvcc::ResponsePtr, mvcc::ResponsePtr>>(joined, past);
      respond_txn(*planned, outcome->head, mvcc::ResponsePtr(both, joined.get()), caller);
    };
    carry_out(context, caller->identity(), mvcc::Op{present}, then, streamed);
  };
  read_whole(context, caller, planned, split.past, false, write_present);
}

}  // namespace

void range(const CallContext& context, const RequestPtr<etcdserverpb::RangeRequest>& request, const CallerPtr& caller) {
  Problem problem;
  const mvcc::RangeOp op = range_op(*request, problem);
  if (problem) return caller->refuse(*problem);
  read_whole(context, caller, request, op, request->serializable(),
             [&context, request, caller, op](const Head& head, const mvcc::ResponsePtr& result) {
               if (!is_counted_apart(*request))
                 return respond_range(caller, head, result, std::get<mvcc::RangeResult>(result->body).count);
               mvcc::RangeOp count = count_op(op);
               count.at = op.at.is_zero() ? result->revision : op.at;
               read_whole(context, caller, request, count, true,
                          [caller, head, result](const Head&, const mvcc::ResponsePtr& counted) {
                            respond_range(caller, head, result, std::get<mvcc::RangeResult>(counted->body).count);
                          });
             });
}

void put(const CallContext& context, const RequestPtr<etcdserverpb::PutRequest>& request, const CallerPtr& caller) {
  Problem problem;
  const mvcc::PutOp op = put_op(*request, problem);
  if (problem) return caller->refuse(*problem);
  carry_out(context, caller->identity(), mvcc::Op{op}, [caller](const Outcome& outcome) {
    if (!outcome.has_value()) return caller->refuse(outcome.error());
    auto response = answer_of<etcdserverpb::PutResponse>(outcome->head);
    write(std::get<mvcc::PutResult>(outcome->body), response);
    caller->respond(response);
  });
}

void delete_range(const CallContext& context, const RequestPtr<etcdserverpb::DeleteRangeRequest>& request,
                  const CallerPtr& caller) {
  Problem problem;
  const mvcc::DeleteOp op = delete_op(*request, problem);
  if (problem) return caller->refuse(*problem);
  const auto then = [caller](const Outcome& outcome) {
    if (!outcome.has_value()) return caller->refuse(outcome.error());
    respond<etcdserverpb::DeleteRangeResponse>(
        caller, outcome->head, outcome->response,
        [&](auto& response, DeferredRows* deferred) { write(std::get<mvcc::DeleteResult>(outcome->body), response, deferred); });
  };
  carry_out(context, caller->identity(), mvcc::Op{op}, then, streamed);
}

void txn(const CallContext& context, const RequestPtr<etcdserverpb::TxnRequest>& request, const CallerPtr& caller) {
  const auto planned = std::make_shared<PlannedTxn>();
  planned->request = request;
  Problem problem;
  planned->plan = plan_txn(*request, planned->arena, problem, context.settings.limits.txn_operations_max);
  // The state machine adds up what is in the transactions within it; etcd counts each by itself.
  if (!problem && planned->plan.operations > context.settings.limits.txn_operations_max)
    note(problem, Code::invalid_argument, "etcdserver: too many operations in txn request");
  if (problem) return caller->refuse(*problem);
  if (!planned->plan.changes) return read_txn(context, planned, caller);
  if (planned->plan.reads_past) return write_txn_with_past(context, planned, caller);
  write_txn(context, planned, caller);
}

/// The response is sent only after the entry was applied, so `physical` makes no difference.
void compact(const CallContext& context, const RequestPtr<etcdserverpb::CompactionRequest>& request, const CallerPtr& caller) {
  const mvcc::Compact command{Revision(static_cast<std::uint64_t>(std::max<std::int64_t>(request->revision(), 0)))};
  carry_out(context, caller->identity(), command, [caller](const Outcome& outcome) {
    if (!outcome.has_value()) return caller->refuse(outcome.error());
    caller->respond(answer_of<etcdserverpb::CompactionResponse>(outcome->head));
  });
}

}  // namespace conclave::gateway
