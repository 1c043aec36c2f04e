// Which member the client would rather use: one of its zone, else the leader.

#include <algorithm>

#include "link_timing.hpp"
#include "links.hpp"

namespace conclave::client {

bool Links::expects_members() const {
  const bool is_recovered = !shared_.timelines.own().ancestry.parent_cluster.is_zero();
  return is_outside_zone() || (is_recovered && addresses_.size() < std::max<std::size_t>(3, targets()));
}

bool Links::is_in_zone(MemberId member) const { return std::ranges::count(zone_members_, member) != 0; }

bool Links::is_avoided(MemberId member) const {
  const auto found = avoided_until_.find(member);
  return found != avoided_until_.end() && shared_.now < found->second;
}

void Links::avoid(MemberId member, Duration span) {
  std::erase_if(avoided_until_, [this](const auto& item) { return item.second <= shared_.now; });
  avoided_until_[member] = shared_.now + span;
}

/// Any member of the preferred zone, so that clients spread over them; without one, the leader. Zero: the serving one is as good.
MemberId Links::better_member() {
  const bool by_zone = shared_.now >= leader_wanted_until_;
  if (by_zone && is_in_zone(main_->member)) return {};
  std::vector<MemberId> nearby;
  for (const MemberId member : zone_members_)
    if (by_zone && !is_avoided(member)) nearby.push_back(member);
  if (!nearby.empty()) return nearby[shared_.prng.below(nearby.size())];
  return leader_ != main_->member && addresses_.contains(leader_) && !is_avoided(leader_) ? leader_ : MemberId();
}

void Links::move_if_useful() {
  if (!shared_.options.follow_leader || !main_ || timely_attempts() != 0 || retired_ || shared_.now < next_move_) return;
  if (const MemberId better = better_member(); !better.is_zero()) start(addresses_.at(better), better);
}

void Links::want_leader() {
  next_move_ = std::min(next_move_, shared_.now + move_pause);
  if (shared_.options.zone.empty()) return;
  if (shared_.now >= leader_wanted_until_) next_move_ = shared_.now;
  leader_wanted_until_ = shared_.now + leader_wanted_for;
}

bool Links::looks_for_zone() {
  if (!shared_.options.follow_leader || !is_outside_zone()) return false;
  if (!zone_deadline_) zone_deadline_ = shared_.now + zone_awaited_for;
  const auto leads_there = [this](const Attempt& attempt) { return is_in_zone(attempt.target); };
  return shared_.now < *zone_deadline_ && (addresses_.empty() || std::ranges::any_of(attempts_, leads_there));
}

/// A learner that is neither a spare nor a replica is still catching up, so it is not preferred.
void Links::learn(const std::vector<Member>& members) {
  addresses_.clear();
  zone_members_.clear();
  for (const Member& member : members) {
    if (member.client_address.empty()) continue;
    addresses_[member.id] = member.client_address;
    if (!member.zone.empty() && member.zone == shared_.options.zone && (member.voter || member.standby))
      zone_members_.push_back(member.id);
  }
}

}  // namespace conclave::client
