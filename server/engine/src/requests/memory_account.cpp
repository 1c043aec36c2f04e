#include "memory_account.hpp"

#include <algorithm>
#include <utility>

namespace conclave::engine {
namespace {

/// Looking up a smaller version costs more than a second copy.
constexpr std::size_t shared_version_bytes_min = 1024;
/// The history window, the log's tail and WiredTiger's cache.
constexpr std::uint64_t member_overhead_bytes = std::uint64_t{40} << 20U;
/// Shares that grow side by side end no sooner than in turn, however much memory there is.
constexpr std::uint64_t younger_bytes_max = std::uint64_t{64} << 20U;

}  // namespace

std::uint64_t memory_for_readers(std::uint64_t memory_max, std::uint64_t data_bytes) {
  if (memory_max == 0) return UINT64_MAX / 2;
  const std::uint64_t usable = memory_max / 4 * 3;  // writes stop at seven eighths
  return std::clamp(usable - std::min(usable, data_bytes + member_overhead_bytes), memory_max / 16, memory_max / 2);
}

MemoryAccount::Share::~Share() {
  set_growing(false);
  for (const Versions::iterator& version : large_) release(version);
  account_.used_ -= small_bytes_ + buffers_;
}

void MemoryAccount::Share::release(Versions::iterator version) {
  const std::size_t bytes = version->second.kv->size();
  large_bytes_ -= bytes;
  if (--version->second.users != 0) return;
  account_.used_ -= bytes;
  account_.versions_.erase(version);
}

void MemoryAccount::Share::add(mvcc::KeyValuePtr& kv) {
  if (kv->size() >= shared_version_bytes_min) {
    const auto [known, is_new] = account_.versions_.try_emplace(kv->digest(), Version{kv});
    if (is_new || *known->second.kv == *kv) {
      kv = known->second.kv;
      ++known->second.users;
      large_.push_back(known);
      large_bytes_ += kv->size();
      account_.used_ += is_new ? kv->size() : 0;
      return;
    }
  }
  small_.push_back(kv);
  small_bytes_ += kv->size();
  account_.used_ += kv->size();
}

void MemoryAccount::Share::trim() {
  for (const mvcc::KeyValuePtr& kv : std::exchange(small_, {})) {
    if (!kv.is_unique()) continue;
    small_bytes_ -= kv->size();
    account_.used_ -= kv->size();
  }
  for (std::size_t next = large_trimmed_; next < large_.size(); ++next) {
    if (large_[next]->second.kv.is_unique()) {
      release(large_[next]);
    } else {
      large_[large_trimmed_++] = large_[next];
    }
  }
  large_.resize(large_trimmed_);
}

void MemoryAccount::Share::set_buffers(std::uint64_t bytes) {
  account_.used_ = account_.used_ - buffers_ + bytes;
  buffers_ = bytes;
}

void MemoryAccount::Share::set_growing(bool growing) {
  if (std::exchange(growing_, growing) == growing) return;
  if (growing) {
    account_.growing_.push_back(this);
  } else {
    account_.growing_.remove(this);
    account_.growing_bytes_ -= std::exchange(grown_, 0);
  }
}

void MemoryAccount::Share::grow(std::uint64_t bytes) {
  grown_ += bytes;
  account_.growing_bytes_ += bytes;
}

bool MemoryAccount::Share::fits(std::uint64_t more) const {
  const std::uint64_t capacity = account_.capacity_;
  std::uint64_t used = account_.used_;
  if (growing_) {
    const Share& oldest = *account_.growing_.front();
    const std::uint64_t of_younger = account_.growing_bytes_ - oldest.grown_;
    if (this != &oldest && of_younger + more > std::min(capacity / 16, younger_bytes_max)) return false;
    // They wait for the oldest, so it must not wait for them, even if the capacity has shrunk.
    if (this == &oldest) used -= of_younger - std::min(of_younger, capacity / 16);
  }
  return used + more + std::min(4 * (bytes() + grown_ + more), capacity / 8) <= capacity;
}

}  // namespace conclave::engine
