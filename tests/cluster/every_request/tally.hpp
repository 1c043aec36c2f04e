#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <mutex>
#include <string>

namespace conclave::test {

/// How often each verb was asked for, and what went wrong. For any number of threads.
class Tally {
 public:
  /// `error`: empty if all was well.
  void add(const std::string& verb, std::chrono::steady_clock::duration took, const std::string& error);
  /// A table for people.
  [[nodiscard]] std::string text() const;
  [[nodiscard]] std::size_t errors() const;

 private:
  struct Row {
    std::size_t asked = 0;
    std::size_t errors = 0;
    std::chrono::steady_clock::duration slowest{};
    std::map<std::string, std::size_t> reasons;
  };
  mutable std::mutex mutex_;
  std::map<std::string, Row> rows_;
};

}  // namespace conclave::test
