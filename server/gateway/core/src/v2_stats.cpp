#include "conclave/gateway_core/v2_stats.hpp"

#include "conclave/gateway_core/hex.hpp"
#include "conclave/gateway_core/json_writer.hpp"

namespace conclave::gateway::v2 {
namespace {

struct Named {
  Action action;
  std::string_view name;
};
constexpr std::array<Named, 7> counted{{{Action::get, "gets"},
                                        {Action::set, "sets"},
                                        {Action::erase, "delete"},
                                        {Action::update, "update"},
                                        {Action::create, "create"},
                                        {Action::compare_and_swap, "compareAndSwap"},
                                        {Action::compare_and_delete, "compareAndDelete"}}};

/// As Go prints a duration, in seconds.
std::string duration_text(std::int64_t time_ms) {
  return std::to_string(time_ms / 3'600'000) + "h" + std::to_string(time_ms / 60'000 % 60) + "m" +
         std::to_string(time_ms / 1000 % 60) + "s";
}

}  // namespace

Action operation_of(const Request& request) {
  switch (request.method) {
    case Method::get:
    case Method::head: return Action::get;
    case Method::post: return Action::create;
    case Method::erase: return request.has_condition() ? Action::compare_and_delete : Action::erase;
    case Method::put: break;
  }
  if (request.prev_exist == false) return Action::create;
  if (request.has_condition()) return Action::compare_and_swap;
  return request.prev_exist == true ? Action::update : Action::set;
}

std::string StoreStats::json(std::uint64_t watchers) const {
  OrderedJson json;
  for (const Named& each : counted) {
    const auto& counts = counts_[static_cast<std::size_t>(each.action)];
    json[std::string(each.name) + "Success"] = counts[1];
    json[std::string(each.name) + "Fail"] = counts[0];
  }
  json["expireCount"] = counts_[static_cast<std::size_t>(Action::expire)][1];
  json["watchers"] = watchers;
  return dump(json) + '\n';
}

std::string self_json(const engine::StatusReply& status, const Since& since) {
  const bool leads = static_cast<raft::Role>(status.role) == raft::Role::leader;
  const OrderedJson leader = {{"leader", status.leader.is_zero() ? "" : hex(status.leader.value())},
                              {"uptime", duration_text(since.now - since.leader)},
                              {"startTime", time_text(since.leader)}};
  const OrderedJson json = {{"name", status.name},
                            {"id", hex(status.member.value())},
                            {"state", leads ? "StateLeader" : "StateFollower"},
                            {"startTime", time_text(since.started)},
                            {"leaderInfo", leader}};
  return dump(json) + '\n';
}

std::string leader_json(MemberId leader, const raft::Membership& membership) {
  OrderedJson followers = OrderedJson::object();
  for (const raft::Member& member : membership.members) {
    if (member.id != leader) followers[hex(member.id.value())] = OrderedJson::object();
  }
  return dump({{"leader", hex(leader.value())}, {"followers", followers}}) + '\n';
}

}  // namespace conclave::gateway::v2
