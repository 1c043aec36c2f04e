#include <algorithm>
#include <utility>

#include "conclave/gateway_core/kv_request.hpp"
#include "services.hpp"

namespace conclave::gateway {
namespace {

/// Large ranges are read in pages of this size, so that one read blocks the engine's loop only briefly.
constexpr std::uint64_t page_bytes = 256 * 1024;
constexpr std::size_t response_bytes_max = 64 << 20;

bool by_key(const mvcc::RangeOp& op) {
  return op.sort_target == mvcc::SortTarget::key && op.sort_order == mvcc::SortOrder::ascending && !op.count_only;
}

/// Executes one range request. etcd does not limit the size of a response, so a large one is read page by page, all at the revision
/// of the first page.
class RangeJob : public std::enable_shared_from_this<RangeJob> {
 public:
  RangeJob(const CallContext& context, RequestPtr<etcdserverpb::RangeRequest> request, CallerPtr caller, const mvcc::RangeOp& op)
      : context_(context), request_(std::move(request)), caller_(std::move(caller)), op_(op), left_(op.limit) {}

  void start() { read(request_, op_, request_->serializable()); }

 private:
  /// `keep` may be destroyed on the engine's thread, so it must not own anything of this thread.
  void read(const std::shared_ptr<const void>& keep, mvcc::RangeOp op, bool serializable) {
    if (by_key(op)) op.limit_bytes = page_bytes;
    context_.link.ask_patiently(
        caller_->identity(), [op, serializable, keep] { return read_of(keep, op, serializable); },
        [self = shared_from_this()](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
          self->on_reply(header, body);
        });
  }

  void on_reply(const engine::ReplyHeader& header, const engine::ReplyBody& body) {
    if (const auto* refused = refused_in(body)) return caller_->refuse(api_error(*refused));
    const mvcc::Response* result = response_in(body);
    const auto* page = result == nullptr ? nullptr : std::get_if<mvcc::RangeResult>(&result->body);
    if (page == nullptr) return caller_->refuse(unexpected_reply());
    if (counting_) return finish(page->count);
    if (!response_.has_header()) {
      write(context_.head(header, result->revision), *response_.mutable_header());
      at_ = op_.at.is_zero() ? result->revision : op_.at;
      count_ = page->count;
    }
    take(*page);
  }

  void take(const mvcc::RangeResult& page) {
    add_rows(page, response_);
    for (const auto& kv : page.kvs) bytes_ += kv->key().size() + (page.keys_only ? 0 : kv->value().size());
    if (bytes_ > response_bytes_max)
      return caller_->refuse(
          {Code::resource_exhausted, "conclave: the response would exceed 64 MiB; set a limit and read the range in pages"});
    const bool limited = op_.limit != 0;
    if (limited) left_ -= std::min<std::uint64_t>(left_, page.kvs.size());
    response_.set_more(page.more);
    if (page.more && !page.next_key.empty() && by_key(op_) && !(limited && left_ == 0)) return next_page(page.next_key);
    if (!is_counted_apart(*request_)) return finish(count_);
    counting_ = true;
    mvcc::RangeOp count = count_op(op_);
    count.at = at_;
    read(request_, count, true);
  }

  void next_page(const std::string& next_key) {
    const auto keep = std::make_shared<const std::pair<RequestPtr<etcdserverpb::RangeRequest>, std::string>>(request_, next_key);
    mvcc::RangeOp op = op_;
    op.keys.begin = keep->second;
    op.at = at_;
    op.limit = left_;
    read(keep, op, true);  // this member has reached the revision
  }

  void finish(std::uint64_t count) {
    response_.set_count(static_cast<std::int64_t>(count));
    caller_->respond(response_);
  }

  const CallContext& context_;
  RequestPtr<etcdserverpb::RangeRequest> request_;
  CallerPtr caller_;
  mvcc::RangeOp op_;
  std::uint64_t left_;
  etcdserverpb::RangeResponse response_;
  std::size_t bytes_ = 0;
  Revision at_;
  std::uint64_t count_ = 0;
  bool counting_ = false;
};

/// Proposes a command and responds with its result, which has the type `Result`.
template <class Result, class Response>
void change(const CallContext& context, const mvcc::CommandBody& command, const CallerPtr& caller) {
  carry_out(context, caller->identity(), command, [caller](const Outcome& outcome) {
    if (!outcome.has_value()) return caller->refuse(outcome.error());
    auto response = answer_of<Response>(outcome->head);
    write(std::get<Result>(outcome->body), response);
    caller->respond(response);
  });
}

/// A transaction in progress, with the memory that its plan points into.
struct PlannedTxn {
  RequestPtr<etcdserverpb::TxnRequest> request;
  Arena arena;
  TxnPlan plan;
};
using PlannedTxnPtr = std::shared_ptr<PlannedTxn>;

void respond_txn(const PlannedTxn& planned, const Head& head, const mvcc::ResponseBody& outcome, const CallerPtr& caller) {
  auto response = answer_of<etcdserverpb::TxnResponse>(head);
  write(std::get<mvcc::TxnResult>(outcome), *planned.request, head.revision, response);
  caller->respond(response);
}

void read_txn(const CallContext& context, const PlannedTxnPtr& planned, const CallerPtr& caller) {
  context.link.ask_patiently(
      caller->identity(), [planned] { return read_of(planned, planned->plan.op, planned->plan.serializable); },
      [&context, planned, caller](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
        if (const auto* refused = refused_in(body)) return caller->refuse(api_error(*refused));
        const mvcc::Response* response = response_in(body);
        respond_txn(*planned, context.head(header, response->revision), response->body, caller);
      });
}

void write_txn(const CallContext& context, const PlannedTxnPtr& planned, const CallerPtr& caller) {
  carry_out(context, caller->identity(), mvcc::Op{planned->plan.op}, [planned, caller](const Outcome& outcome) {
    if (!outcome.has_value()) return caller->refuse(outcome.error());
    respond_txn(*planned, outcome->head, outcome->body, caller);
  });
}

/// A transaction that goes through the log cannot read past revisions. For a compacted or future revision, use etcd's error.
void refuse_old_ranges(const CallContext& context, const PlannedTxnPtr& planned, const CallerPtr& caller) {
  context.link.ask(
      caller->identity(), engine::StatusRequest{},
      [planned, caller](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
        const auto* status = std::get_if<engine::StatusReply>(&body);
        if (planned->plan.newest_at > header.revision) return caller->refuse(api_error(Errc::future_revision, {}));
        if (status != nullptr && planned->plan.oldest_at < status->compacted) return caller->refuse(api_error(Errc::compacted, {}));
        caller->refuse({Code::unimplemented,
                        "conclave: a transaction that writes cannot read at a past revision; send a separate range request"});
      });
}

}  // namespace

void range(const CallContext& context, const RequestPtr<etcdserverpb::RangeRequest>& request, const CallerPtr& caller) {
  Problem problem;
  const mvcc::RangeOp op = range_op(*request, problem);
  if (problem) return caller->refuse(*problem);
  std::make_shared<RangeJob>(context, request, caller, op)->start();
}

void put(const CallContext& context, const RequestPtr<etcdserverpb::PutRequest>& request, const CallerPtr& caller) {
  Problem problem;
  const mvcc::PutOp op = put_op(*request, problem);
  if (problem) return caller->refuse(*problem);
  change<mvcc::PutResult, etcdserverpb::PutResponse>(context, mvcc::Op{op}, caller);
}

void delete_range(const CallContext& context, const RequestPtr<etcdserverpb::DeleteRangeRequest>& request,
                  const CallerPtr& caller) {
  Problem problem;
  const mvcc::DeleteOp op = delete_op(*request, problem);
  if (problem) return caller->refuse(*problem);
  change<mvcc::DeleteResult, etcdserverpb::DeleteRangeResponse>(context, mvcc::Op{op}, caller);
}

void txn(const CallContext& context, const RequestPtr<etcdserverpb::TxnRequest>& request, const CallerPtr& caller) {
  const auto planned = std::make_shared<PlannedTxn>();
  planned->request = request;
  Problem problem;
  planned->plan = plan_txn(*request, planned->arena, problem);
  // The state machine adds up what is in the transactions within it; etcd counts each by itself.
  if (!problem && planned->plan.operations > context.settings.limits.txn_operations_max)
    note(problem, Code::invalid_argument, "etcdserver: too many operations in txn request");
  if (problem) return caller->refuse(*problem);
  if (!planned->plan.changes) return read_txn(context, planned, caller);
  if (!planned->plan.newest_at.is_zero()) return refuse_old_ranges(context, planned, caller);
  write_txn(context, planned, caller);
}

/// The state machine accepts a revision that is already compacted, but etcd rejects it. The response is sent only after the entry
/// was applied, so `physical` makes no difference.
void compact(const CallContext& context, const RequestPtr<etcdserverpb::CompactionRequest>& request, const CallerPtr& caller) {
  if (request->revision() < 0) return caller->refuse(api_error(Errc::compacted, {}));
  const mvcc::Compact command{Revision(static_cast<std::uint64_t>(request->revision()))};
  context.link.ask(caller->identity(), engine::StatusRequest{},
                   [&context, command, caller](const engine::ReplyHeader&, const engine::ReplyBody& body) {
                     const auto* status = std::get_if<engine::StatusReply>(&body);
                     if (status != nullptr && command.revision <= status->compacted)
                       return caller->refuse(api_error(Errc::compacted, {}));
                     carry_out(context, caller->identity(), command, [command, caller](const Outcome& outcome) {
                       if (!outcome.has_value()) return caller->refuse(outcome.error());
                       // Another client compacted further, or this member was behind.
                       if (std::get<mvcc::Compacted>(outcome->body).revision > command.revision)
                         return caller->refuse(api_error(Errc::compacted, {}));
                       caller->respond(answer_of<etcdserverpb::CompactionResponse>(outcome->head));
                     });
                   });
}

}  // namespace conclave::gateway
