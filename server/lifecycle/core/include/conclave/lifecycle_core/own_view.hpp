#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>
#include "conclave/engine/engine.hpp"
#include "conclave/lifecycle_core/identity.hpp"
#include "conclave/lifecycle_core/rejoin_plan.hpp"

namespace conclave::lifecycle {

/// Who may act as root in a state.
struct Administrators {
  bool access_control = false;
  std::map<std::string, std::string> verifiers{};  ///< of the users with the role root, by name
  bool is_known = true;                            ///< false: the member cannot tell yet, and assumes access control
};

/// What a member knows of itself at one moment.
struct OwnView {
  Identity self{};
  PeerReport report{};                             ///< the copy in its data directory comes first, if it has one
  raft::Membership membership{};                   ///< empty without data
  std::optional<Administrators> administrators{};  ///< nothing: no state says, or it was not asked
  std::vector<ListedMember> callers{};             ///< members that it knows of, which may be in no membership or list

  // Of a member that runs.
  std::optional<engine::StatusReply> status{};
  engine::ScrubStatus scrub{};
  Index membership_index{};
  Index last_change{};            ///< as in Engine
  bool must_replace_log = false;  ///< it lacks entries that it had acknowledged, and the others go on without it
  bool http_at_limit = false;     ///< all of its HTTP connections are taken
};

/// Without a position.
[[nodiscard]] StateCopy copy_of(ClusterId cluster, const raft::Timeline& timeline);
/// Adds the state, the copy and what is stored. The copy has no time.
void describe_engine(const engine::Engine& engine, PeerReport& report);
[[nodiscard]] OwnView view_of(const Identity& self, const engine::Engine& engine);
/// The names and peer addresses.
[[nodiscard]] std::vector<ListedMember> addresses_in(const raft::Membership& membership);
/// Requires a view with data.
[[nodiscard]] OwnDirectory directory_in(const OwnView& view);

}  // namespace conclave::lifecycle
