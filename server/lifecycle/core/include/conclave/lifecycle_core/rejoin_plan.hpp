#pragma once

#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "conclave/lifecycle_core/start_plan.hpp"

/// How a member with --members decides what becomes of its data directory when its cluster may have gone on without it. Pure: the
/// caller probes the peers and executes the step. docs/decisions/0171-rejoining-and-recovery.md gives the reasons.
namespace conclave::lifecycle {

/// What a member knows from its own data.
struct OwnDirectory {
  std::string name;
  MemberId id;
  Incarnation incarnation;
  ClusterId cluster;
  TimelineId timeline{};     ///< as applied; zero: none yet
  Term term{};               ///< zero: it has never heard of an election or a leader
  Index membership_index{};  ///< of its newest membership, or the index by which it was admitted if that is higher
  bool has_declaration = false;
  std::vector<InitialMember> members{};  ///< of its newest membership
  std::vector<std::string> voters{};     ///< likewise; empty: the directory has not been read
  Revision revision{};                   ///< as applied; zero: not known
  bool has_leader = false;
};

namespace rejoin {

/// Keep the directory, and probe again.
struct Wait {
  std::string reason;
};
/// The cluster has this directory as a member.
struct Resume {};
/// The cluster declares no members, so only an operator can say whether this one is wanted.
struct Exit {};
/// Delete the directory, and start as a member without data.
struct Discard {
  std::string reason;
};
/// The same, but keep the files: they may hold writes that the running cluster lacks.
struct SetAside {
  std::string reason;
};
/// Another cluster claims to replace this one, and only an operator can choose. Go on, and raise an alarm.
struct Contest {
  std::string reason;
};
using Step = std::variant<Wait, Resume, Exit, Discard, SetAside, Contest>;

}  // namespace rejoin

/// `answers` are responses to inquiries that were sent after the directory was created. Discard and SetAside are safe whenever they
/// are returned; the other steps assume that a peer has rejected this member. Never Contest.
[[nodiscard]] rejoin::Step judge_directory(const OwnDirectory& own, std::span<const PeerAnswer> answers);

/// The part of judge_directory() that also applies to a member with a leader: SetAside, Wait or Contest if a peer leads a
/// cluster that was restored from this member's, else nothing.
[[nodiscard]] std::optional<rejoin::Step> judge_succession(const OwnDirectory& own, std::span<const PeerAnswer> answers);

/// The peers to probe: `listed`, the members that the directory knows, and the voters named in the previous `answers`.
[[nodiscard]] std::vector<InitialMember> peers_to_ask(const OwnDirectory& own, std::span<const InitialMember> listed,
                                                      std::span<const PeerAnswer> answers);

}  // namespace conclave::lifecycle
