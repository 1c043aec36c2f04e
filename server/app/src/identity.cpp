#include "conclave/app/identity.hpp"

#include <algorithm>

#include "conclave/base/name_hash.hpp"
#include "conclave/engine/initial_members.hpp"
#include "conclave/engine/member_id.hpp"

namespace conclave::app {

std::uint64_t token_hash(const std::string& token) { return NameHash().add("token").add(token).value(); }

ClusterId cluster_id(const Options& options) {
  if (!options.cluster.is_zero()) return options.cluster;
  return engine::cluster_id(options.cluster_token, options.initial_cluster, options.mode == StartMode::alone);
}

MemberId own_id(const Options& options) {
  return options.member.is_zero() ? engine::member_id(options.cluster_token, options.name) : options.member;
}

Result<raft::Membership> bootstrap_membership(const Options& options) {
  auto membership = engine::founding_membership(options.cluster_token, options.initial_cluster);
  if (!membership.has_value()) return membership;
  const auto own = std::ranges::find(membership->members, own_id(options), &raft::Member::id);
  membership->timeline.founding = own != membership->members.end();  // else this member joins
  if (own != membership->members.end()) own->client_address = options.advertise_client;
  return membership;
}

}  // namespace conclave::app
