#include "members.hpp"

#include <algorithm>

namespace conclave::ctl {
namespace {

std::vector<std::string> declared_members(const ClusterSettings& settings) {
  std::vector<std::string> names = settings.members;
  names.insert(names.end(), settings.spare_members.begin(), settings.spare_members.end());
  names.insert(names.end(), settings.replica_members.begin(), settings.replica_members.end());
  return names;
}

}  // namespace

std::string member_kind(const Member& member) {
  if (member.voter) return "voter";
  if (member.replica) return "replica";
  return member.standby ? "spare" : "learner";
}

std::vector<std::string> missing_members(const MemberList& list) {
  std::vector<std::string> names = declared_members(list.settings);
  for (const Member& member : list.members) std::erase(names, member.name);
  return names;
}

std::vector<std::string> undeclared_members(const MemberList& list) {
  const std::vector<std::string> declared = declared_members(list.settings);
  std::vector<std::string> names;
  for (const Member& member : list.members)
    if (!declared.empty() && std::ranges::count(declared, member.name) == 0) names.push_back(member.name);
  std::ranges::sort(names);
  return names;
}

}  // namespace conclave::ctl
