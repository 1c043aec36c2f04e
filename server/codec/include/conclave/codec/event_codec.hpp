#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "conclave/base/result.hpp"
#include "conclave/engine/ports.hpp"
#include "conclave/mvcc/key_value.hpp"

namespace conclave::codec {

/// Events as the tail of an events push (schema Events). `keys_only` leaves out values, also of the version before.
class EventEncoder final : public engine::EventEncoder {
 public:
  [[nodiscard]] Bytes encode(std::span<const mvcc::Event> events, ByteView user, bool want_previous, bool keys_only) const override;
};

/// A version of a key within encoded bytes.
struct KeyValueView {
  ByteView key;
  ByteView value;
  mvcc::KeyValue::Versions versions;
};
struct EventView {
  mvcc::EventKind kind = mvcc::EventKind::put;
  mvcc::EventCause cause = mvcc::EventCause::request;
  KeyValueView kv;
  std::optional<KeyValueView> prev;
};

/// A frame that this process's EventEncoder has made, read in place and without a check. Views last as long as the list.
class EventList {
 public:
  /// Keys appear without their first `hidden_key_bytes`, which are the prefix of a user's namespace.
  explicit EventList(Bytes frame, std::size_t hidden_key_bytes = 0) : frame_(std::move(frame)), hidden_key_bytes_(hidden_key_bytes) {}

  [[nodiscard]] std::size_t size() const;
  [[nodiscard]] EventView operator[](std::size_t index) const;
  [[nodiscard]] const Bytes& frame() const { return frame_; }

 private:
  Bytes frame_;
  std::size_t hidden_key_bytes_;
};

}  // namespace conclave::codec
