#pragma once

#include <optional>
#include <string>

#include "context.hpp"
#include "requests/proposals.hpp"

namespace conclave::engine {

/// On the leader, raises the cluster's machine version: to the minimum at once, and beyond it as far as every member can follow.
class VersionRaiser {
 public:
  VersionRaiser(Context& context, Proposals& proposals) : context_(context), proposals_(proposals) {}

  void on_leader_changed();
  /// Call in each pass, before anything else is proposed.
  void raise();

 private:
  [[nodiscard]] MachineVersion reached() const { return std::max(context_.machine_version(), proposed_); }
  [[nodiscard]] bool may_rise() const { return reached() < context_.config.machine_version_max; }
  /// The newest version that every member knows; nothing: one has not reported yet, or a recovery has left some out.
  [[nodiscard]] std::optional<MachineVersion> version_of_all() const;
  /// A recovered cluster that stays smaller waits for ever, and no member's status shows why.
  void explain_wait_for_voters();

  Context& context_;
  Proposals& proposals_;
  MachineVersion proposed_;  // in this leadership; zero: none
  Instant leader_since_{};
  std::size_t member_count_ = 0;  // in the last pass
  Instant not_before_{};
  bool has_explained_wait_ = false;  // in this leadership
};

/// Whether this member has reported a program that cannot follow the machine version in force.
[[nodiscard]] bool is_too_old(const Context& context, MemberId member);
/// For the operator, about the first such member; empty if there is none.
[[nodiscard]] std::string too_old_notice(const Context& context);

}  // namespace conclave::engine
