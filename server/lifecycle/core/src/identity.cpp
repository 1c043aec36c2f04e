#include "conclave/lifecycle_core/identity.hpp"
#include <algorithm>
#include "conclave/base/name_hash.hpp"
#include "conclave/engine/member_id.hpp"

namespace conclave::lifecycle {

MemberId Identity::id() const { return member.is_zero() ? engine::member_id(token, name) : member; }

Identity identity_of(const Config& config, const Owner* owner) {
  Identity self{config.name, config.token, config.members};
  if (owner == nullptr) return self;
  if (!config.token_given) self.token = owner->token;
  if (!config.name_given) self.name = owner->name;
  if (self.token == owner->token) self.cluster = owner->cluster;
  if (self.token == owner->token && self.name == owner->name) self.member = owner->member;
  return self;
}

std::uint64_t token_hash(const std::string& token) { return NameHash().add("token").add(token).value(); }

ClusterId cluster_id(const Config& config, const Identity& self) {
  return self.cluster.is_zero() ? engine::cluster_id(self.token, self.members, config.mode == StartMode::alone) : self.cluster;
}

Result<raft::Membership> bootstrap_membership(const Config& config, const Identity& self) {
  auto membership = engine::founding_membership(self.token, self.members);
  if (!membership) return membership;
  const auto own = std::ranges::find(membership->members, self.id(), &raft::Member::id);
  membership->timeline.founding = own != membership->members.end();  // else this member joins
  if (own != membership->members.end()) own->client_address = config.client_address;
  return membership;
}

std::vector<ListedMember> known_members(const Config& config, const Identity& self) {
  std::vector<ListedMember> members = self.members;
  if (!config.recover_from.name.empty() && std::ranges::count(members, config.recover_from) == 0)
    members.push_back(config.recover_from);
  return members;
}

}  // namespace conclave::lifecycle
