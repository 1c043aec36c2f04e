#pragma once

#include <string>
#include <vector>

#include "conclave/client/types.hpp"

/// What several verbs conclude from the member list.
namespace conclave::ctl {

/// "voter", "spare", "replica" or "learner".
[[nodiscard]] std::string member_kind(const Member& member);
/// The names that are declared but not in the list.
[[nodiscard]] std::vector<std::string> missing_members(const MemberList& list);
/// The names that are in the list but not declared; none if the settings declare no members.
[[nodiscard]] std::vector<std::string> undeclared_members(const MemberList& list);

}  // namespace conclave::ctl
