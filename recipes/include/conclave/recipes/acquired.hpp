#pragma once

#include <utility>

#include "conclave/base/result.hpp"

namespace conclave::recipes {

/// The Result of a call that acquires something, such as a lock or an item. What it holds is given back when it is destroyed, so
/// it can be tested or used only in a variable: `if (mutex.lock()) { ... }` does not compile.
///
///     if (auto lock = mutex.try_lock()) write_report(lock->guard());
///
/// `*` and `->` throw std::bad_expected_access if nothing was acquired. It converts to a Result<T>.
template <class T>
class [[nodiscard]] Acquired {
 public:
  using value_type = T;

  Acquired(Result<T> result) : result_(std::move(result)) {}  // NOLINT(google-explicit-constructor): it stands in for a Result
  Acquired(Unexpected error) : result_(std::move(error)) {}   // NOLINT(google-explicit-constructor)
  operator Result<T>() && { return std::move(result_); }      // NOLINT(google-explicit-constructor)

  explicit operator bool() const& { return result_.has_value(); }
  /// Whether it was acquired.
  [[nodiscard]] bool has_value() const& { return result_.has_value(); }
  T& operator*() & { return result_.value(); }
  const T& operator*() const& { return result_.value(); }
  T* operator->() & { return &result_.value(); }
  const T* operator->() const& { return &result_.value(); }
  /// What was acquired. Throws if there is an error instead.
  [[nodiscard]] T& value() & { return result_.value(); }
  [[nodiscard]] const T& value() const& { return result_.value(); }
  [[nodiscard]] T value() && { return std::move(result_).value(); }
  /// Why it was not acquired.
  [[nodiscard]] const Error& error() const& { return result_.error(); }
  [[nodiscard]] Error error() && { return std::move(result_).error(); }

  // Keep the result in a variable: a temporary gives back what it has acquired at once.
  explicit operator bool() const&& = delete;
  bool has_value() const&& = delete;
  void operator*() const&& = delete;
  T* operator->() const&& = delete;

 private:
  Result<T> result_;
};

}  // namespace conclave::recipes
