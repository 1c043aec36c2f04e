#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "conclave/base/bytes.hpp"

namespace conclave::restore {

/// The fields of an encoded protobuf message, by number. Unlike generated parsers it copies nothing, so that an index of gigabytes
/// of values can consist of views. A missing field is zero or empty, as in protobuf.
class ProtoView {
 public:
  /// Nothing if `bytes` are not a sequence of fields.
  [[nodiscard]] static std::optional<ProtoView> parse(ByteView bytes);

  [[nodiscard]] bool has(std::uint32_t field) const;
  [[nodiscard]] std::uint64_t number(std::uint32_t field) const;
  [[nodiscard]] std::int64_t signed_number(std::uint32_t field) const { return static_cast<std::int64_t>(number(field)); }
  [[nodiscard]] ByteView bytes(std::uint32_t field) const;
  [[nodiscard]] std::vector<ByteView> repeated(std::uint32_t field) const;
  [[nodiscard]] std::optional<ProtoView> message(std::uint32_t field) const { return parse(bytes(field)); }

 private:
  explicit ProtoView(ByteView bytes) : bytes_(bytes) {}

  ByteView bytes_;
};

}  // namespace conclave::restore
