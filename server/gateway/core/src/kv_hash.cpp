#include "conclave/gateway_core/kv_hash.hpp"

#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <array>
#include <cstring>

#include "conclave/base/crc32c.hpp"
#include "etcd/mvcc.pb.h"

namespace conclave::gateway {
namespace {

/// Collects protobuf fields for the checksum, which is three times as fast on kilobytes as on one small row at a time.
class FieldChecksum {
 public:
  explicit FieldChecksum(std::uint32_t hash) : hash_(hash) {}

  void add_number(int field, std::uint64_t number) { add_varint_field(field << 3, number); }

  void add_bytes(int field, ByteView bytes) {
    add_varint_field((field << 3) | 2, bytes.size());
    if (bytes.size() > buffer_.size() / 4) {
      hash_ = crc32c(bytes, finish());
      return;
    }
    std::memcpy(room_for(bytes.size()), bytes.data(), bytes.size());
    used_ += bytes.size();
  }

  std::uint32_t finish() {
    hash_ = crc32c({reinterpret_cast<const char*>(buffer_.data()), used_}, hash_);
    used_ = 0;
    return hash_;
  }

 private:
  /// Protobuf leaves out a zero, and so an empty string.
  void add_varint_field(int tag, std::uint64_t number) {
    constexpr std::size_t field_bytes_max = 11;
    if (number == 0) return;
    std::uint8_t* const at = room_for(field_bytes_max);
    *at = static_cast<std::uint8_t>(tag);
    used_ += static_cast<std::size_t>(google::protobuf::io::CodedOutputStream::WriteVarint64ToArray(number, at + 1) - at);
  }

  std::uint8_t* room_for(std::size_t bytes) {
    if (used_ + bytes > buffer_.size()) finish();
    return buffer_.data() + used_;
  }

  std::uint32_t hash_;
  std::size_t used_ = 0;
  std::array<std::uint8_t, std::size_t{16} << 10U> buffer_{};
};

/// Rows lie all over the memory. The processor reads ahead by itself only within a long one.
void prefetch_row(const mvcc::KeyValue& kv) {
  constexpr std::size_t cache_line_bytes = 64;
  const ByteView key = kv.key();
  const std::size_t bytes = std::min<std::size_t>(key.size() + kv.value().size(), 512);
  for (std::size_t offset = 0; offset < bytes; offset += cache_line_bytes) __builtin_prefetch(key.data() + offset);
  __builtin_prefetch(key.data() + bytes);
}

}  // namespace

std::uint32_t hash_rows(std::span<const mvcc::KeyValuePtr> rows, std::uint32_t hash) {
  using mvccpb::KeyValue;
  constexpr std::size_t rows_ahead = 6;
  FieldChecksum checksum(hash);
  for (std::size_t i = 0; i < rows.size(); ++i) {
    if (i + 2 * rows_ahead < rows.size()) __builtin_prefetch(rows[i + (2 * rows_ahead)].get());
    if (i + rows_ahead < rows.size()) prefetch_row(*rows[i + rows_ahead]);
    const mvcc::KeyValue& kv = *rows[i];
    checksum.add_bytes(KeyValue::kKeyFieldNumber, kv.key());
    checksum.add_number(KeyValue::kCreateRevisionFieldNumber, kv.create_revision().value());
    checksum.add_number(KeyValue::kModRevisionFieldNumber, kv.mod_revision().value());
    checksum.add_number(KeyValue::kVersionFieldNumber, kv.version());
    checksum.add_bytes(KeyValue::kValueFieldNumber, kv.value());
    checksum.add_number(KeyValue::kLeaseFieldNumber, kv.lease().value());
  }
  return checksum.finish();
}

}  // namespace conclave::gateway
