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
  StateCopy copy{};
  Term term{};               ///< zero: it has never heard of an election or a leader
  Index membership_index{};  ///< of its newest membership, or the index by which it was admitted if that is higher
  bool has_declaration = false;
  std::vector<InitialMember> members{};  ///< of its newest membership
  std::vector<std::string> voters{};     ///< likewise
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
using Step = std::variant<Wait, Resume, Exit, Discard, SetAside>;

}  // namespace rejoin

/// `answers` are responses to inquiries that were sent after the directory was created. Discard and SetAside are safe whenever they
/// are returned; the other steps assume that a peer has rejected this member.
[[nodiscard]] rejoin::Step judge_directory(const OwnDirectory& own, std::span<const PeerAnswer> answers);

/// SetAside or Wait if a peer leads a successor that has all the writes of this directory, and its own cluster has ended.
[[nodiscard]] std::optional<rejoin::Step> judge_succession(const OwnDirectory& own, std::span<const PeerAnswer> answers);

/// The peers to probe: `listed`, the members that the directory knows, and the voters named in the previous `answers`.
[[nodiscard]] std::vector<InitialMember> peers_to_ask(const OwnDirectory& own, std::span<const InitialMember> listed,
                                                      std::span<const PeerAnswer> answers);

}  // namespace conclave::lifecycle
