#pragma once

#include <atomic>

#include "conclave/base/ids.hpp"

namespace conclave::storage {

/// An index of the log that one thread raises and others read.
class SharedIndex {
 public:
  void raise(Index index) { index_.store(index.value()); }
  [[nodiscard]] Index get() const { return Index(index_.load()); }

 private:
  std::atomic<std::uint64_t> index_{0};
};

/// How far the storage threads are with the log.
struct Progress {
  /// The applied index of the newest checkpoint that is durable. A cut beyond it would leave a log that the state cannot be brought
  /// up to date with.
  SharedIndex checkpoint;
  /// Applied and durable in the log: these entries are committed, and will never be overwritten.
  SharedIndex settled;
};

}  // namespace conclave::storage
