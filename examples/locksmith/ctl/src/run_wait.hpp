#pragma once

#include <cstdint>
#include <map>
#include <stop_token>
#include <string>
#include <vector>

#include "report/run.hpp"
#include "session.hpp"

namespace conclave::locksmith::ctl {

/// Follows a run that this command has started.
class RunWait {
 public:
  enum class End : std::uint8_t {
    reached,      ///< what it has waited for
    timed_out,    ///< some daemon has not answered, or what is left to do after a failure is blocked
    interrupted,  ///< by the user
    replaced,     ///< the group has another run, or none
  };

  /// `group` is from before the start.
  RunWait(Session& session, Run run, GroupView group);

  /// Waits a few seconds until every daemon has answered, or one has refused.
  [[nodiscard]] Result<End> await_answers(const std::stop_token& stop);
  /// Prints the machines' progress until the run has ended and no machine is busy with it. It outlasts outages.
  [[nodiscard]] Result<End> await_end(const std::stop_token& stop);

  // As of the last read.
  [[nodiscard]] const Run& run() const { return run_; }
  [[nodiscard]] const RunStatus& status() const { return status_; }
  [[nodiscard]] const GroupView& group() const { return group_; }
  [[nodiscard]] std::vector<report::RunPosition> positions() const;

 private:
  enum class Read : std::uint8_t { current, outage, replaced };
  [[nodiscard]] Result<Read> read(const std::stop_token& stop);
  void print_changes(const std::vector<report::RunPosition>& positions);

  Session& session_;
  Run run_;
  GroupView group_;
  RunStatus status_;
  std::map<std::string, std::string> printed_;  ///< by machine
  bool is_in_outage_ = false;
};

}  // namespace conclave::locksmith::ctl
