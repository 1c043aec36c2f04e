#pragma once

#include <memory>
#include <vector>
#include "conclave/doctor/survey.hpp"
#include "conclave/evidence/backup_choice.hpp"
#include "site/founding_oracle.hpp"

namespace conclave::sim {

/// A backup location as whole states. It stands in for the files and for the uploader, which the simulation does not run.
class SimBackup {
 public:
  struct Timeline {
    StateCopy copy;
    SavedState saved;
    bool overran = false;    ///< it was written after its successor began
    bool confirmed = false;  ///< an operator has given those writes up
    bool outdated = false;   ///< a later cluster could not continue it
  };

  void upload(SavedState saved);
  /// As location::revoke_succession(), confirm_succession() and reclaim().
  void revoke(ClusterId cluster);
  void confirm_successor_of(ClusterId cluster);
  void reclaim(ClusterId cluster);

  [[nodiscard]] doctor::Survey listing() const;
  /// Null: it has no such timeline.
  [[nodiscard]] const Timeline* find(ClusterId cluster) const;
  [[nodiscard]] const std::vector<Timeline>& timelines() const { return timelines_; }

 private:
  [[nodiscard]] std::vector<evidence::BackupTimeline> ranked() const;

  std::vector<Timeline> timelines_;  // oldest first
};

}  // namespace conclave::sim
