#pragma once

#include <cstdint>
#include <memory>

namespace conclave {

/// The error text for a call in a forked child.
inline constexpr const char* made_by_parent = "the client belongs to the parent process; open a new client in the forked child";

/// Detects that the process has forked since this object was made. A child has copies of its parent's objects but none of the
/// threads that serve them, and locks may be held by threads that do not exist there.
class ForkDetector {
 public:
  ForkDetector();
  /// True in a child that was forked after construction, and in its children.
  [[nodiscard]] bool in_child() const;
  /// Leaks an object that this process may neither use nor destroy.
  static void keep(std::shared_ptr<void> what);
  /// Treats all that exists as a parent's, because its threads have stopped for good.
  static void abandon_all();

 private:
  std::uint64_t forks_;
};

}  // namespace conclave
