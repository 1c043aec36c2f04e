#include "conclave/http_core/output_queue.hpp"

#include <algorithm>
#include <utility>

#include "conclave/base/assert.hpp"

namespace conclave::http {

void OutputQueue::add(std::string_view text) {
  (deferred_.empty() ? front_ : deferred_.back().following).append(text);
  buffered_ += text.size();
}

void OutputQueue::add_deferred(std::size_t bytes, NextPiece next) {
  if (bytes == 0) return;
  deferred_.push_back({bytes, std::move(next)});
  deferred_bytes_ += bytes;
}

void OutputQueue::produce(std::size_t bytes) {
  Deferred& first = deferred_.front();
  front_ = first.next(std::min(bytes, first.bytes_left));
  taken_ = 0;
  CONCLAVE_ASSERT(!front_.empty() && front_.size() <= first.bytes_left);
  first.bytes_left -= front_.size();
  deferred_bytes_ -= front_.size();
  buffered_ += front_.size();
  if (first.bytes_left != 0) return;
  front_.append(first.following);
  deferred_.pop_front();
}

std::size_t OutputQueue::take(std::span<char> into) {
  std::size_t filled = 0;
  while (filled < into.size() && size() != 0) {
    if (taken_ == front_.size()) produce(into.size() - filled);
    const std::size_t count = front_.copy(into.data() + filled, into.size() - filled, taken_);
    taken_ += count;
    filled += count;
    buffered_ -= count;
  }
  // An assignment would keep the old capacity.
  if (taken_ > front_.size() / 2) front_.substr(std::exchange(taken_, 0)).swap(front_);
  return filled;
}

void OutputQueue::drop_deferred() {
  deferred_.clear();
  deferred_bytes_ = 0;
  buffered_ = front_.size() - taken_;
}

}  // namespace conclave::http
