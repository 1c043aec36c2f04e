#include "range_stream.hpp"

#include <algorithm>
#include <utility>

#include "call_memory.hpp"
#include "conclave/gateway_core/kv_request.hpp"
#include "page_read.hpp"

namespace conclave::gateway {
namespace {

/// Together they keep a part below the 4 MiB that gRPC clients accept by default.
constexpr std::uint64_t part_bytes = std::uint64_t{1536} << 10U;
constexpr std::uint64_t part_keys = 10'000;

bool is_in_key_order(const etcdserverpb::RangeRequest& request) {
  using etcdserverpb::RangeRequest;
  return request.sort_target() == RangeRequest::KEY && request.sort_order() != RangeRequest::DESCEND;
}

bool has_revision_filter(const etcdserverpb::RangeRequest& request) {
  return request.min_mod_revision() != 0 || request.max_mod_revision() != 0 || request.min_create_revision() != 0 ||
         request.max_create_revision() != 0;
}

}  // namespace

void RangeStream::take(const google::protobuf::Message& request) {
  if (!context_.memory.keep_for_call(memory_, kept_request_bytes(request))) return out_->fail(no_memory_for_request());
  rest_ = static_cast<const etcdserverpb::RangeRequest&>(request);
  Problem problem;
  static_cast<void>(range_op(rest_, problem));
  if (problem) return out_->fail(*problem);
  if (!is_in_key_order(rest_)) return out_->fail({Code::unimplemented, "RangeStream does not support custom sort orders"});
  if (has_revision_filter(rest_)) return out_->fail({Code::unimplemented, "RangeStream does not support revision filters"});
  read_part();
}

void RangeStream::written(std::size_t credit) {
  if (credit != 0 && out_ != nullptr) read_part();
}

void RangeStream::read_part() {
  const auto keep = std::make_shared<const etcdserverpb::RangeRequest>(rest_);
  Problem problem;
  mvcc::RangeOp op = range_op(*keep, problem);
  op.limit = op.limit == 0 ? part_keys : std::min(op.limit, part_keys);
  op.limit_bytes = part_bytes;
  const auto on_reply = [self = shared_from_this()](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
    if (self->out_ == nullptr) return;
    if (const auto* refused = refused_in(body)) return self->out_->fail(api_error(*refused));
    const auto* result = std::get_if<mvcc::ResponsePtr>(&body);
    if (result == nullptr) return self->out_->fail(unexpected_reply());
    self->send_part(self->context_.head(header, (*result)->revision), *result);
  };
  const auto make = [keep, op] { return page_read_of(keep, op, keep->serializable()); };
  context_.link.ask_patiently(identity_, make, on_reply, EngineLink::Rows::streamed);
}

void RangeStream::send_part(const Head& head, const mvcc::ResponsePtr& result) {
  const auto& rows = std::get<mvcc::RangeResult>(result->body);
  if (!whole_) whole_ = {head, rows.count};
  const auto sent = static_cast<std::int64_t>(rows.kvs.size());
  const bool is_last = !rows.more || rest_.count_only() || rest_.limit() == sent;
  etcdserverpb::RangeStreamResponse message;
  etcdserverpb::RangeResponse& part = *message.mutable_range_response();
  if (is_last) {
    part = answer_of<etcdserverpb::RangeResponse>(whole_->head);
    part.set_more(rows.more);
    part.set_count(static_cast<std::int64_t>(whole_->count));
  }
  DeferredRows deferred;
  add_rows(rows, part, &deferred);
  out_->send_rows(message, deferred, result);
  if (out_ == nullptr) return;
  if (is_last) return std::exchange(out_, nullptr)->finish();
  rest_.set_key(rows.next_key.substr(result->hidden_key_bytes));
  if (rest_.limit() > 0) rest_.set_limit(rest_.limit() - sent);
  if (rest_.revision() <= 0) rest_.set_revision(static_cast<std::int64_t>(head.revision.value()));
  rest_.set_serializable(true);  // this member has reached the revision
  out_->owe(1);
}

}  // namespace conclave::gateway
