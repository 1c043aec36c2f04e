#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <utility>

#include "certificate_rules.hpp"

namespace conclave::net {

/// The rules that a TlsContext has loaded last. The connections that it made earlier read them, on any thread.
class LatestRules {
 public:
  void set(std::shared_ptr<const CertificateRules> rules) {
    const std::scoped_lock lock(mutex_);
    rules_ = std::move(rules);
    ++generation_;
  }
  [[nodiscard]] std::shared_ptr<const CertificateRules> get() const {
    const std::scoped_lock lock(mutex_);
    return rules_;
  }
  /// The number of calls of set(). A later get() returns the rules of that call, or newer ones.
  [[nodiscard]] std::uintptr_t generation() const { return generation_; }

 private:
  mutable std::mutex mutex_;
  std::shared_ptr<const CertificateRules> rules_;
  std::atomic<std::uintptr_t> generation_ = 0;
};

}  // namespace conclave::net
