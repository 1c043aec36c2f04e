#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <new>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "conclave/base/bytes.hpp"
#include "conclave/base/ids.hpp"

namespace conclave::mvcc {

class KeyValue;

/// Shares a version of a key. Like std::shared_ptr, but of one word, because the version itself has the count. Copies may be made
/// and dropped on any thread.
class KeyValuePtr {
 public:
  KeyValuePtr() = default;
  KeyValuePtr(std::nullptr_t) {}  // NOLINT: as of any pointer
  KeyValuePtr(const KeyValuePtr& other) noexcept;
  KeyValuePtr(KeyValuePtr&& other) noexcept : kv_(std::exchange(other.kv_, nullptr)) {}
  KeyValuePtr& operator=(KeyValuePtr other) noexcept {
    std::swap(kv_, other.kv_);
    return *this;
  }
  ~KeyValuePtr();

  [[nodiscard]] const KeyValue* get() const { return kv_; }
  const KeyValue& operator*() const { return *kv_; }
  const KeyValue* operator->() const { return kv_; }
  explicit operator bool() const { return kv_ != nullptr; }
  /// Whether nobody else has the version. Requires one.
  [[nodiscard]] bool is_unique() const;
  bool operator==(const KeyValuePtr& other) const { return kv_ == other.kv_; }
  bool operator==(std::nullptr_t) const { return kv_ == nullptr; }

 private:
  friend class KeyValue;
  explicit KeyValuePtr(const KeyValue* counted) : kv_(counted) {}
  const KeyValue* kv_ = nullptr;
};

/// One version of one key: immutable, shared between the store, responses, events, history and the state thread. There are as many
/// as keys, so it lies in one piece of memory without gaps: this object, which ends with the sizes of the numbers that are mostly
/// small, then digest, mod revision, key, those numbers and the value. make_key_value() is the only way to make one.
class KeyValue {
 public:
  /// What a version counts for beside its key and value.
  static constexpr std::size_t overhead_bytes = 96;
  struct Versions {
    Revision create;            ///< the revision that created the key (again, after a delete)
    Revision mod;               ///< the revision of this version
    std::uint64_t version = 0;  ///< counts changes since create, from 1
    LeaseId lease;              ///< zero: hangs on none
    bool operator==(const Versions&) const = default;
  };

  KeyValue(const KeyValue&) = delete;
  KeyValue& operator=(const KeyValue&) = delete;
  [[nodiscard]] ByteView key() const { return {start() + key_offset, key_size_}; }
  [[nodiscard]] ByteView value() const { return {numbers() + width_of(age) + width_of(changes) + width_of(hangs_on), value_size_}; }
  [[nodiscard]] Versions versions() const { return {create_revision(), mod_revision(), version(), lease()}; }
  [[nodiscard]] Revision create_revision() const { return Revision(fixed(mod_offset) - number(age, 0)); }
  [[nodiscard]] Revision mod_revision() const { return Revision(fixed(mod_offset)); }
  [[nodiscard]] std::uint64_t version() const { return number(changes, width_of(age)) + 1; }
  [[nodiscard]] LeaseId lease() const { return LeaseId(number(hangs_on, width_of(age) + width_of(changes))); }
  /// Bytes it counts for in quota and history window: the same on every platform, because the quota is a replicated rule.
  [[nodiscard]] std::size_t size() const { return std::size_t{key_size_} + value_size_ + overhead_bytes; }
  /// Of key, value and numbers; counted once, while the bytes are at hand.
  [[nodiscard]] std::uint64_t digest() const { return fixed(digest_offset); }
  bool operator==(const KeyValue& other) const {
    return key() == other.key() && value() == other.value() && versions() == other.versions();
  }

 private:
  friend class KeyValuePtr;
  friend KeyValuePtr make_key_value(ByteView key, ByteView value, const Versions& versions);

  /// The numbers behind the key, each with its two bits in widths_: so many times four bytes. Revisions and versions that go beyond
  /// what numbers can say come from damaged rows only; the sums turn over and give back what was put in.
  enum Number : std::uint8_t {
    age = 0,       // mod revision less create revision
    changes = 2,   // version less one
    hangs_on = 4,  // lease
  };
  static constexpr std::size_t digest_offset = 13;  // right behind widths_
  static constexpr std::size_t mod_offset = digest_offset + 8;
  static constexpr std::size_t key_offset = mod_offset + 8;

  [[nodiscard]] static KeyValuePtr make(ByteView key, ByteView value, const Versions& versions);
  KeyValue(ByteView key, ByteView value, const Versions& versions);
  [[nodiscard]] const char* start() const { return reinterpret_cast<const char*>(this); }
  [[nodiscard]] const char* numbers() const { return start() + key_offset + key_size_; }
  [[nodiscard]] std::size_t width_of(Number which) const { return std::size_t{4} * (unsigned{widths_} >> which & 3U); }
  template <class T>
  [[nodiscard]] static T read(const char* from) {
    T number;
    std::memcpy(&number, from, sizeof(T));
    return number;
  }
  [[nodiscard]] std::uint64_t fixed(std::size_t offset) const { return read<std::uint64_t>(start() + offset); }
  [[nodiscard]] std::uint64_t number(Number which, std::size_t offset) const {
    const std::size_t width = width_of(which);
    if (width == 0) return 0;
    return width == 4 ? read<std::uint32_t>(numbers() + offset) : read<std::uint64_t>(numbers() + offset);
  }
  // What std::shared_ptr does with its count.
  void keep() const { __atomic_fetch_add(&owners_, 1, __ATOMIC_RELAXED); }
  void drop() const {
    if (__atomic_fetch_sub(&owners_, 1, __ATOMIC_ACQ_REL) == 1) ::operator delete(const_cast<KeyValue*>(this));
  }

  mutable std::uint32_t owners_ = 1;
  std::uint32_t key_size_;
  std::uint32_t value_size_;
  std::uint8_t widths_ = 0;
};

inline KeyValuePtr::KeyValuePtr(const KeyValuePtr& other) noexcept : kv_(other.kv_) {
  if (kv_ != nullptr) kv_->keep();
}
inline bool KeyValuePtr::is_unique() const { return __atomic_load_n(&kv_->owners_, __ATOMIC_RELAXED) == 1; }
inline KeyValuePtr::~KeyValuePtr() {
  if (kv_ != nullptr) kv_->drop();
}

/// Neither key nor value may have 4 GiB.
[[nodiscard]] KeyValuePtr make_key_value(ByteView key, ByteView value, const KeyValue::Versions& versions);

enum class EventKind : std::uint8_t { put, erase };
/// Why a key went away.
enum class EventCause : std::uint8_t { request, lease_expired, lease_revoked };

struct Event {
  EventKind kind = EventKind::put;
  EventCause cause = EventCause::request;
  KeyValuePtr kv;    ///< put: the new version. erase: key and mod revision of the delete, create revision 0, version 0, no value
  KeyValuePtr prev;  ///< the version before, if the key existed
  [[nodiscard]] bool is_create() const { return kind == EventKind::put && kv->version() == 1; }
};

/// Everything one revision changed, in the order of the request's operations; no key twice. Immutable and shared.
struct EventBatch {
  Revision revision;
  std::vector<Event> events;
  std::string user{};                      ///< whose request it was; empty: nobody had logged in, or a lease expired
  [[nodiscard]] std::size_t size() const;  ///< bytes for the history window
};
using EventBatchPtr = std::shared_ptr<const EventBatch>;

}  // namespace conclave::mvcc
