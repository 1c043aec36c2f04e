#pragma once

#include <optional>
#include <span>
#include <string>

#include "conclave/evidence/own_view.hpp"
#include "conclave/evidence/verdict.hpp"

/// Whether a member gives up a data directory that it cannot repair. The caller probes the peers.
namespace conclave::evidence {

struct DamagedDirectory {
  std::string name;
  ClusterId cluster{};               ///< zero: its identity is damaged
  std::uint64_t recent_rejoins = 0;  ///< for damage, within a day
  bool has_room = true;              ///< for a second copy beside the damaged one
};

class DamagePlan {
 public:
  /// SetAside or Discard: the others have all that was acknowledged, and can admit the member again as a new one. Wait: they may,
  /// later. Exit: no good copy is in sight. `answers` are those of a roll call that began while the member reported its damage. It
  /// takes two calls to see who stores the leader's new entry.
  [[nodiscard]] Verdict next(const DamagedDirectory& own, std::span<const PeerAnswer> answers);

 private:
  /// The end of a leader's log, before it appended an entry for the roll call.
  struct Question {
    ClusterId cluster;
    Term term;
    Index last;
    int rounds = 0;  // an old answer proves little, so the question is put again
  };
  [[nodiscard]] std::optional<Index> question_to(const PeerAnswer& leader);

  std::optional<Question> question_;
};

}  // namespace conclave::evidence
