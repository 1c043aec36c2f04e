#pragma once

#include <cstddef>
#include <functional>
#include <list>
#include <span>
#include <string>
#include <string_view>

namespace conclave::http {

/// Gives the next bytes of a text: at least one, and about as many as its argument says. It must not use the server.
using NextPiece = std::function<std::string(std::size_t bytes)>;

/// The output that waits for a client. A deferred text is produced only as it is taken, so a slow client costs no copy of it.
class OutputQueue {
 public:
  void add(std::string_view text);
  /// The pieces must add up to exactly `bytes`.
  void add_deferred(std::size_t bytes, NextPiece next);
  /// Moves bytes to `into`, and returns their number.
  std::size_t take(std::span<char> into);
  /// Drops the rest of the first deferred text, and all that follows it.
  void drop_deferred();

  [[nodiscard]] std::size_t size() const { return buffered_ + deferred_bytes_; }
  /// The part of size() that is not deferred.
  [[nodiscard]] std::size_t buffered() const { return buffered_; }
  /// The memory that the queue holds. Bytes that were taken are freed only from time to time.
  [[nodiscard]] std::size_t held() const { return buffered_ + taken_; }

 private:
  struct Deferred {
    std::size_t bytes_left = 0;
    NextPiece next;
    std::string following{};
  };

  void produce(std::size_t bytes);

  std::string front_;
  std::size_t taken_ = 0;  // of front_
  std::list<Deferred> deferred_;
  std::size_t buffered_ = 0;
  std::size_t deferred_bytes_ = 0;
};

}  // namespace conclave::http
