#include "conclave/codec/large_reply.hpp"

#include <utility>

namespace conclave::codec {

bool LargeReply::is_needed(const engine::ReplyBody& body) {
  const auto* response = std::get_if<mvcc::ResponsePtr>(&body);
  return response != nullptr && mvcc::size_of(**response) > mvcc::Limits().response_bytes_max;
}

LargeReply::LargeReply(engine::RequestId request, const engine::ReplyHeader& header, mvcc::ResponsePtr response)
    : request_(request), header_(header), response_(std::move(response)) {
  const auto strip_body = [this](const auto& body) -> mvcc::ResponseBody {
    if constexpr (requires { this->strip(body); }) {
      return strip(body);
    } else {
      return body;
    }
  };
  stripped_ = std::make_shared<const mvcc::Response>(mvcc::Response{response_->revision, std::visit(strip_body, response_->body)});
}

mvcc::RangeResult LargeReply::strip(const mvcc::RangeResult& result) {
  rows_.push_back({result.kvs, !result.keys_only});
  return {{}, result.count, result.more, result.next_key, result.keys_only};
}

mvcc::PutResult LargeReply::strip(const mvcc::PutResult& result) {
  rows_.push_back({{&result.prev, result.prev ? 1U : 0U}});
  return {result.key, nullptr};
}

mvcc::DeleteResult LargeReply::strip(const mvcc::DeleteResult& result) {
  rows_.push_back({result.prev});
  return {result.deleted, {}};
}

mvcc::TxnResult LargeReply::strip(const mvcc::TxnResult& result) {
  mvcc::TxnResult stripped{result.succeeded, {}};
  for (const mvcc::OpResult& each : result.results)
    stripped.results.push_back(std::visit([this](const auto& body) { return mvcc::OpResult{strip(body)}; }, each.body));
  return stripped;
}

Bytes LargeReply::next(ClientEncoder& encoder, std::size_t bytes) {
  while (result_ < rows_.size() && rows_[result_].left.empty()) ++result_;
  done_ = result_ == rows_.size();
  if (done_) return encoder.reply(request_, header_, stripped_);
  Rows& rows = rows_[result_];
  std::size_t count = 0;
  for (std::size_t taken = 0; count < rows.left.size() && (count == 0 || taken < bytes); ++count)
    taken += rows.left[count]->size() - (rows.with_values ? 0 : rows.left[count]->value().size());
  const auto kvs = std::exchange(rows.left, rows.left.subspan(count)).first(count);
  return encoder.reply_rows(request_, static_cast<std::uint32_t>(result_), kvs, rows.with_values);
}

}  // namespace conclave::codec
