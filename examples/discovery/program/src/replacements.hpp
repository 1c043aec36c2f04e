#pragma once

#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <cstddef>
#include <functional>

namespace conclave::discovery {

/// Counts how often the cluster was restored or recreated. Must outlive the client that it listens to.
class Replacements {
 public:
  explicit Replacements(asio::io_context& io) : io_(io) {}

  /// For connect(). The count changes before any handler runs that was posted for an event of the new cluster.
  [[nodiscard]] std::function<void()> listener() {
    return [this] { asio::post(io_, [this] { ++count_; }); };
  }
  /// Call it on the io_context's thread.
  [[nodiscard]] std::size_t count() const { return count_; }

 private:
  asio::io_context& io_;
  std::size_t count_ = 0;
};

}  // namespace conclave::discovery
