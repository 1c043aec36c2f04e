#include "conclave/locksmith/member_checks.hpp"

#include <algorithm>
#include <chrono>

#include "conclave/command_line/zones.hpp"
#include "conclave/locksmith/groups.hpp"
#include "conclave/locksmith_fleet/group.hpp"
#include "conclave/program/member_probe.hpp"
#include "conclave/recipes/own/run.hpp"

namespace conclave::locksmith {
namespace {

Result<std::vector<SlotView>> slots_with_members(Client& client, const std::string& group, const std::string& machine) {
  using Slots = std::vector<SlotView>;
  const recipes::Base base(client);
  const fleet::Group own(base.hub, {}, group);
  return recipes::blocking<Slots>(*base.loop, [&](auto done) {
    recipes::run<Slots>(
        base.loop, {std::chrono::seconds(10), {}},
        [own, machine](recipes::core::Call call) { return fleet::other_member_slots(own, machine, std::move(call)); },
        std::move(done));
  });
}

Result<Conditions> read_conditions(Client& client, const std::string& group, const std::string& machine, MemberChecks cluster) {
  Conditions conditions{.cluster = std::move(cluster)};
  if (runs_protected_voter(conditions.cluster) && conditions.cluster.error.empty()) {
    auto slots = slots_with_members(client, group, machine);
    if (!slots) return fail(slots.error());
    conditions.other_slots = std::move(*slots);
  }
  const auto view = Group(client, group).status();
  if (!view) return fail(view.error());
  const WallMillis now = std::chrono::duration_cast<milliseconds>(std::chrono::system_clock::now().time_since_epoch()).count();
  set_group(conditions, *view, now, machine);
  if (view->policy.windows.empty()) return conditions;
  const auto zone = command_line::load_zone(view->policy.zone);
  if (!zone) return fail(zone.error());
  conditions.window_open = is_open(view->policy.windows, *zone, now);
  return conditions;
}

}  // namespace

MemberChecks check_members(Client& client, const ClientOptions& options, const MemberQuery& query) {
  MemberChecks checks;
  checks.anywhere = !query.locator;
  // Any member responds to this, even without a quorum.
  const auto known = client.members({.timeout = query.connect_timeout, .stop = query.stop});
  const auto current = known ? program::current_members(client, {.stop = query.stop}) : fail(known.error());
  if (!current) checks.error = "cannot list the members of the cluster: " + current.error().message();
  if (!known) return checks;
  const std::vector<Member>& members = current ? current->members : known->members;
  for (const Member& member : members) {
    checks.members.push_back({member.name, member.voter});
    if (query.locator && query.locator(member)) checks.local.push_back(member.name);
  }
  if (!current || (protected_members(checks).empty() && query.claimed.empty())) return checks;
  ClientOptions probing = options;
  probing.on_news = {};
  checks.members.clear();
  for (const program::ProbedMember& probed : program::probe_for_downtime(probing, members, options.request_timeout, query.stop))
    checks.members.push_back(probed);
  return checks;
}

Result<Clearance> check_clearance(Client& client, const ClientOptions& options, const ClearanceQuery& query) {
  const MemberChecks cluster = check_members(client, options, {query.locator, {}, options.request_timeout});
  auto conditions = read_conditions(client, query.group, query.machine, cluster);
  if (!conditions) return fail(conditions.error());
  conditions->machine = query.checks;
  const OwnSlot own =
      query.slot ? OwnSlot{true, query.slot->token, query.slot->claim.members, query.slot->claim.by_hand} : OwnSlot{};
  return Clearance{may_go_down(*conditions, own), protected_members(cluster), outage_warning(cluster)};
}

}  // namespace conclave::locksmith
