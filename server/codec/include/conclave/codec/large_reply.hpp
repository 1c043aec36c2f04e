#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include "conclave/codec/client_codec.hpp"

namespace conclave::codec {

/// Encodes a reply frame by frame, for clients with protocol::feature_reply_rows: first its rows, then the reply without them. It
/// shares the rows with the response.
class LargeReply {
 public:
  /// Whether the body is a response that one frame may not hold.
  [[nodiscard]] static bool is_needed(const engine::ReplyBody& body);

  LargeReply(engine::RequestId request, const engine::ReplyHeader& header, mvcc::ResponsePtr response);

  /// A frame with about `bytes` of rows, or else the last one. Not after done().
  [[nodiscard]] Bytes next(ClientEncoder& encoder, std::size_t bytes);
  [[nodiscard]] bool done() const { return done_; }
  [[nodiscard]] engine::RequestId request() const { return request_; }

 private:
  struct Rows {
    std::span<const mvcc::KeyValuePtr> left;
    bool with_values = true;
  };

  // Each notes the rows in rows_, and returns the result without them.
  [[nodiscard]] mvcc::RangeResult strip(const mvcc::RangeResult& result);
  [[nodiscard]] mvcc::PutResult strip(const mvcc::PutResult& result);
  [[nodiscard]] mvcc::DeleteResult strip(const mvcc::DeleteResult& result);
  [[nodiscard]] mvcc::TxnResult strip(const mvcc::TxnResult& result);

  engine::RequestId request_;
  engine::ReplyHeader header_;
  mvcc::ResponsePtr response_;
  mvcc::ResponsePtr stripped_;
  std::vector<Rows> rows_;  // by the number of their result
  std::size_t result_ = 0;  // all before it are encoded
  bool done_ = false;
};

}  // namespace conclave::codec
