#pragma once

#include <map>
#include <string>

#include "conclave/engine/event.hpp"
#include "conclave/engine/next_step.hpp"
#include "context.hpp"
#include "membership_keeper.hpp"
#include "stewardship.hpp"

namespace conclave::engine {

/// Tracks which members respond. On the leader it also moves the membership towards the cluster settings, one step at a time.
class MembershipReconciler {
 public:
  MembershipReconciler(Context& context, MembershipKeeper& members, const Stewardship& stewardship)
      : context_(context), members_(members), stewardship_(stewardship), checked_(context.now) {}

  void on_peer_connected(MemberId peer) { liveness_[peer].connected = true; }
  void on_peer_closed(MemberId peer, bool by_other_side);
  void tick();

  // --- On the leader only
  /// For the operator: what the leader does or waits for.
  [[nodiscard]] const std::string& step() const { return step_; }
  [[nodiscard]] bool member_down() const { return member_down_; }
  [[nodiscard]] bool spare_missing() const { return spare_missing_; }
  [[nodiscard]] bool zone_at_risk() const { return zone_at_risk_; }

 private:
  struct Liveness {
    bool connected = false;
    bool ever = false;       ///< since this process began
    bool restarted = false;  ///< it responded until it closed the connection itself
    Duration silent{};
    Duration steady{};
    Index stored{};      ///< the last entry that it has acknowledged to this member
    Duration stalled{};  ///< how long it has responded without storing any of the entries that it lacks
  };

  void update_liveness(Duration passed);
  [[nodiscard]] bool is_stalled(const Liveness& peer) const;
  [[nodiscard]] ClusterSeen seen() const;
  void note_alarms(const ClusterSeen& cluster);
  void execute(const NextStep& step);
  void hand_over(MemberId to, const std::string& why);

  Context& context_;
  MembershipKeeper& members_;
  const Stewardship& stewardship_;
  std::map<MemberId, Liveness> liveness_;
  Instant checked_;
  Duration leading_{};
  Duration short_of_voters_{};
  Instant next_hand_over_{};
  std::optional<RollCall> roll_call_;  // for the change that is due
  Index roll_call_membership_;         // that change follows from the membership at this index
  std::string step_;
  bool member_down_ = false;
  bool spare_missing_ = false;
  bool zone_at_risk_ = false;
};

}  // namespace conclave::engine
