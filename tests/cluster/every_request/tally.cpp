#include "tally.hpp"

#include <algorithm>
#include <cstdio>

namespace conclave::test {

void Tally::add(const std::string& verb, std::chrono::steady_clock::duration took, const std::string& error) {
  const std::lock_guard lock(mutex_);
  Row& row = rows_[verb];
  ++row.asked;
  row.slowest = std::max(row.slowest, took);
  if (error.empty()) return;
  ++row.errors;
  ++row.reasons[error];
}

std::string Tally::text() const {
  const std::lock_guard lock(mutex_);
  std::string text = "verb              asked  errors  slowest\n";
  for (const auto& [verb, row] : rows_) {
    char line[96];
    const auto millis = std::chrono::duration_cast<std::chrono::milliseconds>(row.slowest).count();
    (void)std::snprintf(line, sizeof line, "%-14s %8zu %7zu %5lld ms\n", verb.c_str(), row.asked, row.errors,
                        static_cast<long long>(millis));
    text += line;
    for (const auto& [reason, count] : row.reasons) text += "    " + std::to_string(count) + " x " + reason + "\n";
  }
  return text;
}

std::size_t Tally::errors() const {
  const std::lock_guard lock(mutex_);
  std::size_t sum = 0;
  for (const auto& [verb, row] : rows_) sum += row.errors;
  return sum;
}

}  // namespace conclave::test
