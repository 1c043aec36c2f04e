#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <vector>

#include "conclave/mvcc/key_value.hpp"

namespace conclave::engine {

/// What the events and responses that wait for clients may take together. `memory_max` zero: there is no limit.
/// `data_bytes` includes what is reserved for connections.
[[nodiscard]] std::uint64_t memory_for_readers(std::uint64_t memory_max, std::uint64_t data_bytes);

/// The one account of that memory (docs/decisions/0241). A share fits only if it leaves room for smaller ones, so slow readers
/// never use up the whole account. It outlives its shares.
class MemoryAccount {
  struct Version {
    mvcc::KeyValuePtr kv;
    std::size_t users = 0;
  };
  using Versions = std::map<std::uint64_t, Version>;  // by digest

 public:
  class Share {
   public:
    explicit Share(MemoryAccount& account) : account_(account) {}
    ~Share();
    Share(const Share&) = delete;
    Share& operator=(const Share&) = delete;

    /// Counts a version from disk. If another share has the same large one, `kv` is replaced by that, and costs nothing more.
    void add(mvcc::KeyValuePtr& kv);
    /// Stops counting those of the versions added since the last call that nobody has kept.
    void trim();
    /// Replaces what it counts beside its versions.
    void set_buffers(std::uint64_t bytes);
    /// For one that can give nothing back until it has grown to an unknown size. Only the oldest of these may grow far.
    void set_growing(bool growing);
    /// Notes that growth. The bytes themselves are counted by another share.
    void grow(std::uint64_t bytes);
    [[nodiscard]] std::uint64_t grown_bytes() const { return grown_; }

    [[nodiscard]] std::uint64_t version_bytes() const { return small_bytes_ + large_bytes_; }
    [[nodiscard]] std::uint64_t bytes() const { return version_bytes() + buffers_; }
    [[nodiscard]] bool is_growing() const { return growing_; }
    /// Whether it may keep what it has, and take `more`.
    [[nodiscard]] bool fits(std::uint64_t more = 0) const;

   private:
    void release(Versions::iterator version);

    MemoryAccount& account_;
    std::vector<Versions::iterator> large_;
    std::size_t large_trimmed_ = 0;
    std::vector<mvcc::KeyValuePtr> small_;  // since the last trim()
    std::uint64_t small_bytes_ = 0;
    std::uint64_t large_bytes_ = 0;
    std::uint64_t buffers_ = 0;
    std::uint64_t grown_ = 0;
    bool growing_ = false;
  };

  void set_capacity(std::uint64_t bytes) { capacity_ = bytes; }
  [[nodiscard]] std::uint64_t capacity() const { return capacity_; }
  [[nodiscard]] std::uint64_t used() const { return used_; }
  /// A share up to this size fits once the others have been sent.
  [[nodiscard]] std::uint64_t share_max() const { return capacity_ / 16 * 13; }

 private:
  std::uint64_t capacity_ = 0;
  std::uint64_t used_ = 0;
  Versions versions_;
  std::list<const Share*> growing_;  // the oldest first
  std::uint64_t growing_bytes_ = 0;
};

}  // namespace conclave::engine
