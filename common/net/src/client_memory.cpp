#include "conclave/net/client_memory.hpp"

#include <algorithm>

namespace conclave::net {
namespace {

// With TLS and HTTP/2, and with the kernel's buffer of a client that does not read.
constexpr std::size_t small_connection_bytes = std::size_t{128} << 10U;
constexpr std::size_t large_connection_bytes = std::size_t{512} << 10U;
constexpr std::size_t large_send_bytes = std::size_t{128} << 10U;
/// The reservation of a connection covers a buffer of this size.
constexpr std::size_t covered_buffer_bytes = std::size_t{16} << 10U;

}  // namespace

ClientMemory& ClientMemory::or_unlimited(ClientMemory* memory) {
  static ClientMemory unlimited(0);
  return memory != nullptr ? *memory : unlimited;
}

ClientMemory::Admission ClientMemory::admit_connection() {
  if (reserved() >= memory_max_ / 16) return {{reserved_, small_connection_bytes}};
  return {{reserved_, large_connection_bytes}, large_send_bytes};
}

bool ClientMemory::keep_for_call(Claim& claim, std::size_t bytes) const {
  // Rounded, so that the small changes of a small state never end its call.
  const std::size_t rounded = bytes / 4096 * 4096;
  const bool grows = rounded > claim.amount();
  claim.set(rounded);
  return !grows || admits(Demand::long_call);
}

bool ClientMemory::keep_request(Claim& claim, std::size_t bytes) const {
  claim.set(bytes > covered_buffer_bytes ? bytes : 0);
  if (claim.amount() == 0 || buffered() <= room_.load(std::memory_order_relaxed)) return true;
  // Requests always get this much, or slow readers could stop the writers.
  return requests_.load(std::memory_order_relaxed) <= std::max(memory_max_ / 16, bytes);
}

bool ClientMemory::has_outgrown(std::uint64_t resident_before) const {
  const std::uint64_t in_sockets = reserved() / 2;
  return resident() + in_sockets >= memory_max_ / 4 * 3 && resident() >= resident_before + memory_max_ / 16;
}

bool ClientMemory::may_queue_more(std::size_t queued_bytes) const {
  return queued_bytes <= covered_buffer_bytes || buffered() <= room_.load(std::memory_order_relaxed) / 2;
}

}  // namespace conclave::net
