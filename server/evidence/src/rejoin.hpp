#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "conclave/evidence/own_view.hpp"
#include "conclave/evidence/verdict.hpp"

/// What becomes of a data directory whose cluster may have gone on without it. docs/decisions/0171-rejoining-and-recovery.md gives
/// the reasons.
namespace conclave::evidence {

/// What a member knows from its own data.
struct OwnDirectory {
  std::string name;
  MemberId id;
  Incarnation incarnation;
  StateCopy copy{};
  Term term{};               ///< zero: it has never heard of an election or a leader
  Index membership_index{};  ///< of its newest membership, or the index by which it was admitted if that is higher
  bool has_declaration = false;
  std::vector<std::string> voters{};  ///< of its newest membership
};
[[nodiscard]] OwnDirectory directory_in(const OwnView& view);

/// Discard and SetAside are safe whenever they are returned; the other verdicts assume that a peer has rejected this member.
[[nodiscard]] Verdict judge_directory(const OwnDirectory& own, std::span<const PeerAnswer> answers);

/// SetAside or Wait if a peer leads a successor that has all the writes of this directory, and its own cluster has ended.
[[nodiscard]] std::optional<Verdict> judge_succession(const OwnDirectory& own, std::span<const PeerAnswer> answers);

}  // namespace conclave::evidence
