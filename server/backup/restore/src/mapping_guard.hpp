#pragma once

#include <atomic>
#include <csignal>

#include "conclave/base/bytes.hpp"

namespace conclave::restore {

/// Reading a mapped file raises SIGBUS if the file has shrunk or its disk fails. While a guard exists, such a fault turns its whole
/// mapping into zeros instead, so that the reader can finish and report an error. Any other SIGBUS has its usual effect.
class MappingGuard {
 public:
  /// `mapping` starts at a page boundary, and outlives the guard.
  explicit MappingGuard(ByteView mapping);
  ~MappingGuard();
  MappingGuard(const MappingGuard&) = delete;
  MappingGuard& operator=(const MappingGuard&) = delete;

  /// If true, nothing that was read from the mapping can be trusted.
  [[nodiscard]] bool has_faulted() const { return faulted_; }

 private:
  static void on_bus_error(int signal, ::siginfo_t* info, void* context);

  ByteView mapping_;
  std::atomic<bool> faulted_ = false;
  MappingGuard* next_ = nullptr;
};

}  // namespace conclave::restore
