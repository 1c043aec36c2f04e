#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>

#include "conclave/base/time.hpp"
#include "conclave/engine/event.hpp"

namespace conclave::net {
class ClientMemory;
}

namespace conclave::app {

/// The memory limit of this process in bytes: the smallest limit of its control groups, or the machine's memory. Zero: unknown.
/// `root` is where /proc and /sys are.
[[nodiscard]] std::uint64_t memory_limit(const std::filesystem::path& root = "/");

/// Bytes of memory that belong to this process alone and cannot be read again from a file.
[[nodiscard]] std::uint64_t own_memory();

/// Makes the allocator return freed memory to the system. By itself it does so only during a later allocation or free.
void give_memory_back();
/// The same for memory that was freed just now, which only some threads could use again.
void release_free_memory();

/// Reports low memory at seven eighths of the limit, so that requests in flight still fit, and clears it a sixteenth below that.
/// One thread at a time.
class MemoryGuard {
 public:
  /// `bytes_max` zero: there is no bound.
  /// While memory is low `give_back` is called before each poll.
  explicit MemoryGuard(std::uint64_t bytes_max, std::function<std::uint64_t()> used = own_memory,
                       std::function<void()> give_back = give_memory_back)
      : bytes_max_(bytes_max), used_(std::move(used)), give_back_(std::move(give_back)) {}

  /// Counts the memory that deleting these keys at once would take as used, since deleting is the way out of low memory.
  void reserve_for_deleting(std::uint64_t keys, std::uint64_t key_bytes);
  /// Returns the new state if it has changed. Measures ten times a second, and more often just below the mark.
  [[nodiscard]] std::optional<engine::MemorySpace> poll(Instant now);
  /// From now on counts what the connections may still take as used, and tells them each measurement. They outlive the guard.
  void share_with(net::ClientMemory& clients) { clients_ = &clients; }

 private:
  std::uint64_t bytes_max_;
  std::function<std::uint64_t()> used_;
  std::function<void()> give_back_;
  std::uint64_t reserved_ = 0;
  net::ClientMemory* clients_ = nullptr;
  Instant next_poll_{};
  bool low_ = false;
};

}  // namespace conclave::app
