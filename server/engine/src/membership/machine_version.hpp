#pragma once

#include <optional>
#include <string>

#include "context.hpp"
#include "requests/proposals.hpp"

namespace conclave::engine {

/// On the leader, raises the cluster's machine version as far as every member can follow.
class VersionRaiser {
 public:
  VersionRaiser(Context& context, Proposals& proposals) : context_(context), proposals_(proposals) {}

  void on_leader_changed();
  /// Call in each pass, before anything else is proposed.
  void raise();
  /// A store that nothing was written to begins under the newest rules. Its first write therefore waits for the entry that raises
  /// the version, and for a short time also for members that have not reported theirs.
  [[nodiscard]] bool first_write_waits() const;

 private:
  [[nodiscard]] MachineVersion reached() const { return std::max(context_.machine->meta().machine_version, proposed_); }
  [[nodiscard]] bool may_rise() const { return context_.core.is_leader() && reached() < context_.config.machine_version_max; }
  [[nodiscard]] bool has_waited() const { return context_.now - leader_since_ >= 3 * context_.config.election_timeout / 2; }
  /// The newest version that every member knows; nothing: one has not reported yet.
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

/// The names of the members that have not reported their version, with commas. The version does not rise while there is one.
[[nodiscard]] std::string members_of_unknown_version(const Context& context);

}  // namespace conclave::engine
