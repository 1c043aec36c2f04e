#include "conclave/net/client_memory.hpp"

#include <algorithm>

namespace conclave::net {
namespace {

constexpr std::size_t kibibyte = 1024;

// What a connection takes whatever its window is. HTTP includes the state of HTTP/2, and a few open calls.
constexpr std::size_t native_bytes = 8 * kibibyte;
constexpr std::size_t http_bytes = 24 * kibibyte;
constexpr std::size_t tls_bytes = 16 * kibibyte;
/// The kernel's part of the output, the next piece of it, and the input.
constexpr std::size_t windows_per_connection = 4;
/// The reservation of a connection covers a buffer of this size.
constexpr std::size_t covered_buffer_bytes = 4 * kibibyte;

std::size_t window_for(std::uint64_t reserved, std::uint64_t memory_max) {
  if (reserved < memory_max / 32) return 128 * kibibyte;
  return (reserved < memory_max / 8 ? 16 : 4) * kibibyte;
}

}  // namespace

ClientMemory& ClientMemory::or_unlimited(ClientMemory* memory) {
  static ClientMemory unlimited(0);
  return memory != nullptr ? *memory : unlimited;
}

bool ClientMemory::admits(Demand demand) const {
  if (demand != Demand::short_call && reserved() >= reserved_max_.load(std::memory_order_relaxed)) return false;
  return reserved() < memory_max_ / 16 * static_cast<std::uint8_t>(demand);
}

ClientMemory::Admission ClientMemory::admit_connection(Protocol protocol, bool has_tls) {
  const std::size_t window = window_for(reserved(), memory_max_);
  const std::size_t fixed = (protocol == Protocol::http ? http_bytes : native_bytes) + (has_tls ? tls_bytes : 0);
  return {{reserved_, fixed + windows_per_connection * window}, window};
}

void ClientMemory::set_measured(std::uint64_t used, std::uint64_t needed) {
  resident_.store(needed, std::memory_order_relaxed);
  // Writes stop a sixteenth earlier, so clients can still connect to a member that is full of data. Some hundred always can.
  const std::uint64_t used_max = memory_max_ / 16 * 15;
  reserved_max_.store(std::max(memory_max_ / 8, reserved() + used_max - std::min(used, used_max)), std::memory_order_relaxed);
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
  return resident() >= memory_max_ / 4 * 3 && resident() >= resident_before + memory_max_ / 16;
}

bool ClientMemory::may_queue_more(std::size_t queued_bytes) const {
  return queued_bytes <= covered_buffer_bytes || buffered() <= room_.load(std::memory_order_relaxed) / 2;
}

}  // namespace conclave::net
