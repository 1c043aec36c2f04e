#include "conclave/range_scan.hpp"

#include <utility>

#include "conclave/base/prefix.hpp"

namespace conclave {

std::optional<RangeOp> next_page(RangeOp op, const Response<RangeResult>& page) {
  if (!page.more) return std::nullopt;
  if (op.at.is_zero()) op.at = page.header.revision;
  std::string end = op.keys.kind == Keys::Kind::prefix ? end_of_prefix(op.keys.begin) : op.keys.end;
  op.keys = end.empty() ? Keys::from(page.next_key) : Keys::range(page.next_key, std::move(end));
  return op;
}

RangeScan::RangeScan(Client& client, Keys keys, GetOptions options, CallOptions call)
    : client_(&client), options_(options), call_(std::move(call)), request_(RangeOp{std::move(keys), options.at}) {
  request_->limit_bytes = std::uint64_t{1} << 20U;
}

std::optional<Result<KeyValue>> RangeScan::next() {
  while (position_ == page_.size()) {
    if (!request_) return std::nullopt;
    RangeOp request = *std::exchange(request_, std::nullopt);
    auto page = client_->range(request, options_, call_);
    if (!page) return Result<KeyValue>(fail(std::move(page.error())));
    revision_ = request.at.is_zero() ? page->header.revision : request.at;
    request_ = next_page(std::move(request), *page);
    // Another member may serve the next page, and has to have this revision.
    options_.consistency = Consistency::at_least_revision;
    options_.at_least = revision_;
    page_ = std::move(page->kvs);
    position_ = 0;
  }
  return Result<KeyValue>(std::move(page_[position_++]));
}

}  // namespace conclave
