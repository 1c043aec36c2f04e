#include "members/staff.hpp"

#include <algorithm>

#include "conclave/engine/member_id.hpp"
#include "conclave/raft/membership_change.hpp"

namespace conclave::sim {
namespace {

constexpr std::size_t members_wanted_max = 7;
constexpr std::size_t voters_left_min = 3;  // when one is removed, so that another may be lost
constexpr Duration look_interval = milliseconds(400);
constexpr int looks_unsettled_max = 25;
/// Programs of clients know this member's address: it stays.
constexpr MemberId first_member(1);

const raft::Member& record_in(const raft::Membership& membership, MemberId id) {
  return *std::ranges::find(membership.members, id, &raft::Member::id);
}

}  // namespace

void Staff::start(const raft::ClusterSettings& wanted, bool old) {
  wanted_ = wanted;
  for (const auto& [id, member] : cluster_.shared().nodes)
    member->install(old ? EngineNode::previous_rules : mvcc::machine_version_max);
  look_after();
}

const EngineNode* Staff::settled_leader() const {
  const auto leader = cluster_.leader();
  if (!leader) return nullptr;
  const EngineNode& found = node(MemberId(*leader));
  const raft::Core& core = found.engine()->core();
  return core.is_term_committed() && core.membership_committed() && !found.is_paused() ? &found : nullptr;
}

void Staff::look_after() {
  const EngineNode* leader = settled_leader();
  looks_unsettled_ = leader == nullptr ? looks_unsettled_ + 1 : 0;
  if (leader != nullptr) finish_something(*leader);
  if (looks_unsettled_ > looks_unsettled_max) move_the_expected();
  cluster_.shared().world.after(look_interval, "staff", [this] { look_after(); });
}

/// One request at a time: the next look shows what became of it.
void Staff::finish_something(const EngineNode& leader) {
  const raft::Membership& now = leader.engine()->core().membership();
  if (now.settings.version == 0) cluster_.ask(leader.id().value(), engine::ClusterApplyRequest{wanted_});
  // It may upgrade the leader, whose membership `now` is.
  if (leader.engine()->machine().meta().machine_version < mvcc::machine_version_max && prng_.chance(1, 4)) return upgrade_one(now);
  if (finish_joins(leader) || finish_moves(leader) || finish_removals(leader)) return;
  const auto lost = [&](MemberId id) { return oracle_.dead.contains(id); };
  const auto spare = [&](const raft::Member& member) { return member.standby && !lost(member.id); };
  if (std::ranges::any_of(now.voters, lost) && std::ranges::none_of(now.members, spare)) join(now, true);
}

bool Staff::finish_joins(const EngineNode& leader) {
  const raft::Core& core = leader.engine()->core();
  while (!joining_.empty()) {
    const auto& [id, newcomer] = *joining_.begin();
    if (!raft::is_member(core.membership(), id)) {
      cluster_.ask(leader.id().value(), engine::MemberAddRequest{newcomer.name, node(id).address(), newcomer.standby});
      return true;
    }
    node(id).let_in_at(core.status().committed);
    joining_.erase(joining_.begin());
  }
  return false;
}

bool Staff::finish_moves(const EngineNode& leader) {
  const raft::Membership& now = leader.engine()->core().membership();
  std::erase_if(moving_, [&](const auto& each) { return !raft::is_member(now, each.first) || node(each.first).is_gone(); });
  for (const auto& [id, address] : moving_) {
    const raft::Member& record = record_in(now, id);
    if (record.peer_address != address) {
      cluster_.ask(leader.id().value(), engine::MemberUpdateRequest{record.name, address});
      return true;
    }
    restart_at(node(id), address);
    moving_.erase(id);
    return true;
  }
  return false;
}

/// A cluster that needs the vote of a member stands still from when its link breaks until it is at the address that was announced.
void Staff::move_the_expected() {
  for (const auto& [id, address] : moving_) {
    const auto looks_elsewhere = [&mover = node(id)](const auto& other) {
      return other.first != mover.id() && other.second->is_up() && !other.second->finds(mover);
    };
    if (std::ranges::any_of(cluster_.shared().nodes, looks_elsewhere)) restart_at(node(id), address);
  }
}

void Staff::restart_at(EngineNode& mover, const std::string& address) {
  if (mover.address() == address) return;
  mover.crash();
  mover.move_to(address);
  cluster_.shared().world.after(prng_.between(milliseconds(10), seconds(1)), "moved", [&mover] {
    if (!mover.is_up()) mover.boot();
  });
}

/// Who died as a spare is removed by hand; who votes is replaced.
bool Staff::finish_removals(const EngineNode& leader) {
  const raft::Membership& now = leader.engine()->core().membership();
  const bool lost_voter = std::ranges::any_of(now.voters, [&](MemberId id) { return oracle_.dead.contains(id); });
  for (const raft::Member& member : now.members) {
    const bool votes = raft::is_voter(now, member.id);
    const bool wanted_gone = oracle_.unloved.contains(member.id) || (oracle_.dead.contains(member.id) && !votes);
    if (!wanted_gone || (votes && (lost_voter || now.voters.size() <= voters_left_min))) continue;
    if (member.id == leader.id())
      cluster_.ask(leader.id().value(), engine::MoveLeaderRequest{});
    else
      cluster_.ask(leader.id().value(), engine::MemberRemoveRequest{member.name});
    return true;
  }
  return false;
}

void Staff::change() {
  const EngineNode* leader = settled_leader();
  if (leader == nullptr) return;
  const raft::Membership& now = leader->engine()->core().membership();
  switch (prng_.below(7)) {
    case 0:
    case 1:
      return now.members.size() + joining_.size() < members_wanted_max ? join(now, now.settings.version != 0 && prng_.chance(1, 2))
                                                                       : void();
    case 2: return remove_one(*leader);
    case 3:
    case 4: return move_one(now);
    case 5: return upgrade_one(now);
    default: lose_one();
  }
}

/// It may start before the cluster knows it, or much later.
void Staff::join(const raft::Membership& now, bool standby) {
  const std::string name = "j" + std::to_string(++named_);
  const MemberId id = engine::member_id("", name);
  raft::Membership known;
  for (const MemberId voter : now.voters) {
    raft::Member record = record_in(now, voter);
    record.incarnation = {};
    known.voters.push_back(voter);
    known.members.push_back(std::move(record));
  }
  EngineNode& newcomer = cluster_.add(id, known);
  newcomer.install(mvcc::machine_version_max);
  newcomer.move_to(record_of(id).peer_address + ":7401");
  oracle_.begins(id, known);
  joining_[id] = {name, standby};
  const Duration late_max = seconds(standby ? 15 : 3);  // a spare may still be missing when a place is free for it
  cluster_.shared().world.after(prng_.between(Duration{}, late_max), "joins", [it = &newcomer] {
    if (!it->is_up()) it->boot();
  });
}

void Staff::remove_one(const EngineNode& leader) {
  const raft::Membership& now = leader.engine()->core().membership();
  const MemberId id = now.members[prng_.below(now.members.size())].id;
  if (id == first_member || is_busy(now) || (raft::is_voter(now, id) && now.voters.size() <= voters_left_min)) return;
  oracle_.unloved.insert(id);
}

/// Some of them by mistake to where another one is.
void Staff::move_one(const raft::Membership& now) {
  const raft::Member& member = now.members[prng_.below(now.members.size())];
  const raft::Member& other = now.members[prng_.below(now.members.size())];
  if (prng_.chance(1, 4) && member.id != other.id)
    return cluster_.ask(*cluster_.leader(), engine::MemberUpdateRequest{member.name, other.peer_address});
  moving_.try_emplace(member.id, "moved:" + std::to_string(++named_));
}

/// Sometimes while another old member is switched off: whoever starts then has never heard which rules that one knows.
void Staff::upgrade_one(const raft::Membership& now) {
  const auto is_old = [](const EngineNode& member) { return member.config().machine_version_max < mvcc::machine_version_max; };
  EngineNode& next = node(now.members[prng_.below(now.members.size())].id);
  EngineNode& other = node(now.members[prng_.below(now.members.size())].id);
  if (is_old(next) && is_old(other) && next.id() != other.id()) {
    other.crash();
    cluster_.shared().world.after(prng_.between(seconds(1), seconds(6)), "switched on", [&other] {
      if (!other.is_up()) other.boot();
    });
  }
  upgrade(next);
}

void Staff::upgrade(EngineNode& old) {
  if (old.is_gone() || old.config().machine_version_max == mvcc::machine_version_max) return;
  old.crash();
  old.install(mvcc::machine_version_max);
  old.boot();
}

void Staff::upgrade_all() {
  for (const auto& [id, member] : cluster_.shared().nodes) upgrade(*member);
}

void Staff::switch_off_stranded() {
  const EngineNode* leader = settled_leader();
  if (leader == nullptr) return;
  for (const auto& [id, member] : cluster_.shared().nodes)
    if (member->is_up() && !raft::is_member(leader->engine()->core().membership(), id) && !member->finds(*leader)) member->leave();
}

bool Staff::is_busy(const raft::Membership& now) const {
  const auto leaves = [&](const raft::Member& member) {
    return oracle_.dead.contains(member.id) || oracle_.unloved.contains(member.id);
  };
  return !joining_.empty() || !moving_.empty() || std::ranges::any_of(now.members, leaves);
}

/// Safe is it only while everybody is there and no other change of the members stands in anybody's log.
bool Staff::lose_one() {
  const EngineNode* leader = settled_leader();
  if (leader == nullptr) return false;
  const raft::Core& core = leader->engine()->core();
  const raft::Membership& now = core.membership();
  if (is_busy(now) || now.settings.version == 0 || now.voters.size() < voters_left_min) return false;
  for (const raft::Member& member : now.members) {
    const EngineNode& each = node(member.id);
    if (!each.is_up() || each.engine()->core().membership_index() != core.membership_index()) return false;
  }
  const MemberId id = now.voters[prng_.below(now.voters.size())];
  if (id == first_member) return false;
  oracle_.dead.insert(id);
  node(id).leave();
  return true;
}

std::vector<Endpoint> Staff::voters() const {
  std::vector<Endpoint> all;
  if (const EngineNode* leader = settled_leader())
    for (const MemberId id : leader->engine()->core().membership().voters) all.push_back(id.value());
  return all;
}

std::string Staff::trouble() const {
  const EngineNode* leader = settled_leader();
  if (leader == nullptr) return "nobody leads, or a change of the members is not done";
  const raft::Membership& now = leader->engine()->core().membership();
  if (now.settings.version == 0) return "the settings are not in force";
  if (!joining_.empty()) return joining_.begin()->second.name + " has not joined";
  if (!moving_.empty()) return "member " + to_string(moving_.begin()->first) + " has not moved";
  for (const raft::Member& member : now.members) {
    if (oracle_.dead.contains(member.id)) return member.name + " is dead and still a member; " + leader->engine()->status().step;
    if (!member.standby && !raft::is_voter(now, member.id)) return member.name + " does not vote yet";
  }
  for (const auto& [id, member] : cluster_.shared().nodes) {
    if (member->is_gone() || (member->is_up() && raft::is_member(now, id))) continue;
    if (!member->is_up()) return "member " + to_string(id) + " does not run";
    if (member->finds(*leader)) return "member " + to_string(id) + " was removed and does not know it";
  }
  return "";
}

}  // namespace conclave::sim
