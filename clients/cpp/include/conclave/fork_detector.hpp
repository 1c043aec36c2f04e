#pragma once

#include <cstdint>
#include <memory>

namespace conclave {

/// Why a call is refused in a forked child.
inline constexpr const char* made_by_parent = "it belongs to the process that this one was forked from: open a client here";

/// Remembers the process it was made in. A child made by fork() has copies of its parent's objects and none of the threads that
/// serve them; locks may be held by threads that are not there.
class HomeProcess {
 public:
  HomeProcess();
  /// True in a child made by fork() since, and in its children.
  [[nodiscard]] bool is_left() const;
  /// Keeps, to the end of this process, what may neither be used nor destroyed in it.
  static void keep(std::shared_ptr<void> what);

 private:
  std::uint64_t forks_;
};

}  // namespace conclave
