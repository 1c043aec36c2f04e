#pragma once

#include <deque>
#include <filesystem>
#include <string>
#include <vector>

#include "fixture.hpp"
#include "machine.hpp"

namespace conclave::locksmith::test {

inline constexpr std::chrono::seconds patience{60};

/// The group "web" without a trial, in a cluster of its own, with real daemons. The action `deploy` appends its arguments to its
/// machine's file "calls". It then waits while the file "hold-VERB" exists, creates "unwell" if "breaks" exists, and fails if
/// "fail-VERB" does. A revert removes "unwell". The gate fails while "gate-closed" exists.
class LiveGroup {
 public:
  explicit LiveGroup(const std::vector<std::string>& ids);

  /// `locksmithctl WORDS` as root on the machine.
  [[nodiscard]] Ran run_on(const conclave::test::FakeMachine& machine, const std::vector<std::string>& words) const;
  [[nodiscard]] bool reaches(const conclave::test::FakeMachine& machine, const std::string& state, const Json& blocked_by) const;

  conclave::test::Cluster members{1};
  Desk desk{"web", members};
  std::deque<conclave::test::FakeMachine> machines;
};

/// A command of locksmithctl in the background.
class Background {
 public:
  Background(const Desk& desk, const std::vector<std::string>& words);

  /// Standard output and error so far.
  [[nodiscard]] std::string output() const;
  /// Waits for that text.
  [[nodiscard]] bool prints(const std::string& text) const;
  [[nodiscard]] std::optional<int> exit_code() { return process_.wait(patience); }
  void signal(int number) const { process_.signal(number); }

 private:
  conclave::test::ScratchDir scratch_;
  conclave::test::Process process_;
};

}  // namespace conclave::locksmith::test
