#include <algorithm>
#include <utility>

#include "conclave/gateway_core/kv_request.hpp"
#include "services.hpp"

namespace conclave::gateway {
namespace {

/// A page of a large range: what holds up the loop at a time.
constexpr std::uint64_t page_bytes = 256 * 1024;
constexpr std::size_t answer_bytes_max = 64 << 20;

bool by_key(const mvcc::RangeOp& op) {
  return op.sort_target == mvcc::SortTarget::key && op.sort_order == mvcc::SortOrder::ascending && !op.count_only;
}

/// One range from its question to its answer. etcd's answers have no limit of their own, so a large one is read page by page, all
/// at the revision of the first.
class RangeJob : public std::enable_shared_from_this<RangeJob> {
 public:
  RangeJob(const CallContext& context, Ask<etcdserverpb::RangeRequest> request, CallerPtr caller, const mvcc::RangeOp& op)
      : context_(context), request_(std::move(request)), caller_(std::move(caller)), op_(op), left_(op.limit) {}

  void start() { ask(request_, op_, request_->serializable()); }

 private:
  /// `keep` goes to the engine and may end there, so it is nothing of this thread.
  void ask(const std::shared_ptr<const void>& keep, mvcc::RangeOp op, bool serializable) {
    if (by_key(op)) op.limit_bytes = page_bytes;
    context_.link.ask_patiently(
        caller_->identity(), [op, serializable, keep] { return read_of(keep, op, serializable); },
        [self = shared_from_this()](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
          self->on_reply(header, body);
        });
  }

  void on_reply(const engine::ReplyHeader& header, const engine::ReplyBody& body) {
    if (const auto* refused = refused_in(body)) return caller_->refuse(api_error(*refused));
    const mvcc::Response* response = response_in(body);
    const auto* page = response == nullptr ? nullptr : std::get_if<mvcc::RangeResult>(&response->body);
    if (page == nullptr) return caller_->refuse({Code::internal, "conclave: an answer of another kind"});
    if (counting_) return finish(page->count);
    if (!answer_.has_header()) {
      write(context_.head(header, response->revision), *answer_.mutable_header());
      at_ = op_.at.is_zero() ? response->revision : op_.at;
      count_ = page->count;
    }
    take(*page);
  }

  void take(const mvcc::RangeResult& page) {
    add_rows(page, answer_);
    for (const auto& kv : page.kvs) bytes_ += kv->key().size() + (page.keys_only ? 0 : kv->value().size());
    if (bytes_ > answer_bytes_max)
      return caller_->refuse({Code::resource_exhausted, "conclave: the answer is larger than 64 MiB; ask with a limit"});
    const bool limited = op_.limit != 0;
    if (limited) left_ -= std::min<std::uint64_t>(left_, page.kvs.size());
    answer_.set_more(page.more);
    if (page.more && !page.next_key.empty() && by_key(op_) && !(limited && left_ == 0)) return next_page(page.next_key);
    if (!is_counted_apart(*request_)) return finish(count_);
    counting_ = true;
    mvcc::RangeOp count = count_op(op_);
    count.at = at_;
    ask(request_, count, true);
  }

  void next_page(const std::string& next_key) {
    const auto keep = std::make_shared<const std::pair<Ask<etcdserverpb::RangeRequest>, std::string>>(request_, next_key);
    mvcc::RangeOp op = op_;
    op.keys.begin = keep->second;
    op.at = at_;
    op.limit = left_;
    ask(keep, op, true);  // this member has reached the revision
  }

  void finish(std::uint64_t count) {
    answer_.set_count(static_cast<std::int64_t>(count));
    caller_->answer(answer_);
  }

  const CallContext& context_;
  Ask<etcdserverpb::RangeRequest> request_;
  CallerPtr caller_;
  mvcc::RangeOp op_;
  std::uint64_t left_;
  etcdserverpb::RangeResponse answer_;
  std::size_t bytes_ = 0;
  Revision at_;
  std::uint64_t count_ = 0;
  bool counting_ = false;
};

}  // namespace

void range(const CallContext& context, const Ask<etcdserverpb::RangeRequest>& ask, const CallerPtr& caller) {
  Problem problem;
  const mvcc::RangeOp op = range_op(*ask, problem);
  if (problem) return caller->refuse(*problem);
  std::make_shared<RangeJob>(context, ask, caller, op)->start();
}

}  // namespace conclave::gateway
