#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "conclave/gateway_core/kv_answer.hpp"

namespace conclave::gateway {

enum class Encoding : std::uint8_t { protobuf, json };

/// The tag and the length of a protobuf field whose number is below 16.
void append_length(std::string& out, int field, std::size_t bytes);
/// The size of such a field with its contents.
[[nodiscard]] std::size_t delimited_size(std::size_t bytes);

/// Encodes versions of keys as etcd's KeyValue, straight from their bytes, and a large value in slices.
class RowWriter {
 public:
  explicit RowWriter(Encoding encoding) : encoding_(encoding) {}

  /// Of all slices together. In protobuf a row is a field, and in JSON an object.
  [[nodiscard]] std::size_t size_of(const KeyValueFields& kv) const;
  /// Appends the next slice. While is_within_row(), the next call must be for the same row. JSON ignores `field`.
  void append(std::string& out, int field, const KeyValueFields& kv);
  [[nodiscard]] bool is_within_row() const { return value_sent_ != 0; }

 private:
  Encoding encoding_;
  std::size_t value_sent_ = 0;
};

}  // namespace conclave::gateway
