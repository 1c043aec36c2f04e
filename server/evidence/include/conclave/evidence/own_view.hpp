#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>
#include "conclave/engine/engine.hpp"
#include "conclave/peering/inquiry.hpp"

/// A member's own part of the evidence: who it is, and what its data directory holds.
namespace conclave::evidence {

using peering::PeerAnswer;

/// Who a member is. It begins as the options say, and the data directory, discovery or the cluster completes it.
struct Identity {
  std::string name;
  std::string token;
  std::vector<ListedMember> members{};  ///< as its options list them, or as they were discovered
  ClusterId cluster{};                  ///< zero: not known yet
  MemberId member{};                    ///< zero: the id that follows from the name
  Incarnation incarnation{};            ///< of its data directory, or reserved for it
  Index let_in_at{};                    ///< not zero: the cluster has admitted it by this index

  [[nodiscard]] MemberId id() const;
};

/// Stands in for the incarnation of a directory that has not been opened.
inline constexpr Incarnation unknown_incarnation{1};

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

  /// Requires a view with data.
  [[nodiscard]] const StateCopy& data() const;
};

/// Adds the state, the copy and what is stored. The copy has no time.
void describe_engine(const engine::Engine& engine, PeerReport& report);
[[nodiscard]] OwnView view_of(const Identity& self, const engine::Engine& engine);
/// The names and peer addresses.
[[nodiscard]] std::vector<ListedMember> addresses_in(const raft::Membership& membership);

}  // namespace conclave::evidence
