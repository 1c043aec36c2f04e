#pragma once

#include <map>
#include <string>

#include "conclave/engine/event.hpp"
#include "conclave/engine/next_step.hpp"
#include "context.hpp"
#include "membership_keeper.hpp"

namespace conclave::engine {

/// Sees which members answer, whoever leads, and as leader makes the cluster as its settings want it, one step at a time.
class Caretaker {
 public:
  Caretaker(Context& context, MembershipKeeper& members) : context_(context), members_(members), looked_(context.now) {}

  void on_peer_connected(MemberId peer) { heard_[peer].connected = true; }
  void on_peer_closed(MemberId peer, bool by_other_side);
  void tick();

  // --- Of a leader; others have nothing to tell
  /// What is done or waited for, for people.
  [[nodiscard]] const std::string& step() const { return step_; }
  [[nodiscard]] bool member_down() const { return member_down_; }
  [[nodiscard]] bool spare_missing() const { return spare_missing_; }

 private:
  struct Heard {
    bool connected = false;
    bool ever = false;       ///< since this process began
    bool restarted = false;  ///< it was heard until its own side closed the link
    Duration silent{};
    Duration steady{};
  };

  void look(Duration passed);
  [[nodiscard]] ClusterSeen seen() const;
  void note_alarms(const ClusterSeen& cluster);
  void carry_out(const NextStep& step);

  Context& context_;
  MembershipKeeper& members_;
  std::map<MemberId, Heard> heard_;
  Instant looked_;
  std::string step_;
  bool member_down_ = false;
  bool spare_missing_ = false;
};

}  // namespace conclave::engine
