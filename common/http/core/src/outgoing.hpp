#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace conclave::http {

/// Bytes that are added at one end and taken at the other.
class Outgoing {
 public:
  void add(std::string_view piece) {
    if (taken_ > kept_bytes_max && taken_ > bytes_.size() / 2) {
      bytes_.erase(0, taken_);
      taken_ = 0;
    }
    bytes_.append(piece);
  }

  /// Fills what it can of `into`; returns how many.
  [[nodiscard]] std::size_t take(std::span<std::uint8_t> into) {
    const std::size_t size = std::min(into.size(), this->size());
    std::copy_n(bytes_.data() + taken_, size, into.begin());
    taken_ += size;
    if (taken_ == bytes_.size()) clear();
    return size;
  }

  [[nodiscard]] std::size_t size() const { return bytes_.size() - taken_; }

 private:
  static constexpr std::size_t kept_bytes_max = 64 * 1024;  // of room that was used once

  void clear() {
    taken_ = 0;
    if (bytes_.capacity() > kept_bytes_max) {
      bytes_ = std::string();
    } else {
      bytes_.clear();
    }
  }

  std::string bytes_;
  std::size_t taken_ = 0;
};

}  // namespace conclave::http
