#include "conclave/mvcc/key_value.hpp"

#include <algorithm>
#include <limits>
#include <new>
#include <type_traits>

#include "conclave/base/assert.hpp"
#include "state_hash.hpp"

namespace conclave::mvcc {
namespace {

/// In times of four bytes.
unsigned width_for(std::uint64_t number) {
  if (number == 0) return 0;
  return number <= std::numeric_limits<std::uint32_t>::max() ? 1 : 2;
}

char* put_bytes(char* to, const void* bytes, std::size_t count) {
  if (count != 0) std::memcpy(to, bytes, count);  // memcpy wants an address even for nothing
  return to + count;
}

/// The low bytes first, which are all where the number is small.
char* put_number(char* to, std::uint64_t number, std::size_t width) {
  const auto low = static_cast<std::uint32_t>(number);
  return width == sizeof(low) ? put_bytes(to, &low, width) : put_bytes(to, &number, width);
}

}  // namespace

/// The memory goes on behind the object, as far as make() made it.
KeyValue::KeyValue(ByteView key, ByteView value, const Versions& versions)
    : key_size_(static_cast<std::uint32_t>(key.size())), value_size_(static_cast<std::uint32_t>(value.size())) {
  const std::uint64_t mod = versions.mod.value();
  const std::uint64_t since_create = mod - versions.create.value();
  const std::uint64_t since_first = versions.version - 1;
  const std::uint64_t lease = versions.lease.value();
  widths_ =
      static_cast<std::uint8_t>(width_for(since_create) << age | width_for(since_first) << changes | width_for(lease) << hangs_on);
  char* const begin = reinterpret_cast<char*>(this);
  put_number(begin + mod_offset, mod, sizeof(mod));
  char* end = put_bytes(begin + key_offset, key.data(), key.size());
  end = put_number(end, since_create, width_of(age));
  end = put_number(end, since_first, width_of(changes));
  end = put_number(end, lease, width_of(hangs_on));
  put_bytes(end, value.data(), value.size());
  const std::uint64_t digest = digest_of(*this);
  put_number(begin + digest_offset, digest, sizeof(digest));
}

KeyValuePtr KeyValue::make(ByteView key, ByteView value, const Versions& versions) {
  static_assert(std::is_trivially_destructible_v<KeyValue>);  // drop() gives back the memory and nothing else
  static_assert(sizeof(KeyValue) <= key_offset);
  static_assert(offsetof(KeyValue, widths_) + 1 == digest_offset);
  CONCLAVE_ASSERT(std::max(key.size(), value.size()) <= std::numeric_limits<std::uint32_t>::max());
  const std::size_t numbers = std::size_t{4} * (width_for(versions.mod.value() - versions.create.value()) +
                                                width_for(versions.version - 1) + width_for(versions.lease.value()));
  void* const memory = ::operator new(key_offset + key.size() + numbers + value.size());
  return KeyValuePtr(new (memory) KeyValue(key, value, versions));
}

KeyValuePtr make_key_value(ByteView key, ByteView value, const KeyValue::Versions& versions) {
  return KeyValue::make(key, value, versions);
}

std::size_t EventBatch::size() const {
  std::size_t total = sizeof(EventBatch) + user.size();
  for (const Event& event : events) total += sizeof(Event) + event.kv->size() + (event.prev ? event.prev->size() : 0);
  return total;
}

}  // namespace conclave::mvcc
