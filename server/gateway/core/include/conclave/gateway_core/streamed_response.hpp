#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "conclave/gateway_core/row_writer.hpp"

namespace conclave::gateway {

/// A response of the KV service that is encoded a piece at a time, straight from the versions that the state machine shares. So a
/// client that reads slowly costs no copy of what it asked for.
class StreamedResponse {
 public:
  /// `message` and `rows` are what write() made of the result in `response`. The message is taken apart.
  StreamedResponse(Encoding encoding, google::protobuf::Message& message, const DeferredRows& rows, mvcc::ResponsePtr response);

  /// Of all pieces together; only for protobuf.
  [[nodiscard]] std::size_t size() const { return size_of(segments_); }
  [[nodiscard]] bool done() const { return next_ == segments_.size(); }
  /// The next piece: `bytes` or a little more, unless it is the last.
  [[nodiscard]] std::string next(std::size_t bytes);

 private:
  /// Encoded text, then rows.
  struct Segment {
    std::string text;
    RowList rows{};
    int field = 0;
    std::size_t row_bytes = 0;  // in protobuf
  };
  using Segments = std::vector<Segment>;

  [[nodiscard]] static std::size_t size_of(const Segments& segments);
  [[nodiscard]] Segments plan(google::protobuf::Message& message, const DeferredRows& rows) const;
  [[nodiscard]] Segments plan_txn(etcdserverpb::TxnResponse& txn, const DeferredRows& rows) const;
  [[nodiscard]] Segments plan_part(etcdserverpb::RangeStreamResponse& part, const DeferredRows& rows) const;
  [[nodiscard]] std::string open_list(const google::protobuf::Message& message, const std::string& name) const;
  [[nodiscard]] KeyValueFields fields_of(const mvcc::KeyValue& kv, bool keys_only) const;
  /// The next row, or a slice of one with a large value.
  void append_row(std::string& out, const Segment& segment);

  Encoding encoding_;
  RowWriter rows_{encoding_};
  mvcc::ResponsePtr response_;
  Segments segments_;
  std::size_t next_ = 0;
  std::size_t next_row_ = 0;
};

}  // namespace conclave::gateway
