#include "accept.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "conclave/command_line/text.hpp"
#include "conclave/locksmith_core/machine_status.hpp"

namespace conclave::locksmith::ctl {
namespace {

/// The daemon runs its health checks and steps before it answers.
constexpr milliseconds accept_timeout_min = seconds(60);

struct AcceptTarget {
  std::string id;
  std::string name;
};

/// All names are resolved first, so that a mistyped one changes nothing.
Result<std::vector<AcceptTarget>> named_targets(const GroupView& view, const std::vector<std::string>& names) {
  std::vector<AcceptTarget> targets;
  for (const std::string& name : names) {
    const auto id = resolve_machine(view, name);
    if (!id) return fail(id.error().code, id.error().context + "; see `locksmithctl machines`");
    if (std::ranges::count(targets, *id, &AcceptTarget::id) == 0) targets.push_back({*id, name});
  }
  return targets;
}

Result<std::vector<AcceptTarget>> group_targets(const GroupView& view, WallMillis now) {
  if (!is_in_use(view)) return fail(Errc::invalid_argument, "there is no group '" + view.name + "'; see `locksmithctl groups`");
  std::vector<AcceptTarget> targets;
  for (const MachineStatus& machine : machine_statuses(view, now)) {
    if (is_accepted_with_group(machine))
      targets.push_back({machine.id, machine.name()});
    else if (machine.outlook == Outlook::starting)
      complain("warning: left out " + machine.name() + ", which may only be slow to start; to accept it, name it");
  }
  return targets;
}

void warn_of_lasting_freeze(Session& session) {
  const auto view = session.group().status(session.wait());
  const WallMillis now = session.viewer(Policy{}).now;
  if (view && is_frozen(*view, now)) complain("warning: group " + view->name + " is still frozen: " + explain_freeze(*view, now));
}

}  // namespace

int accept_machines(Session& session, const std::vector<std::string>& names) {
  Group group = session.group();
  const auto view = group.status(session.wait());
  if (!view) return report_error(view.error());
  const auto targets = names.empty() ? group_targets(*view, session.viewer(Policy{}).now) : named_targets(*view, names);
  if (!targets) return usage_error(targets.error().context);

  int code = exit_ok;
  std::vector<std::string> accepted, refused;
  for (const AcceptTarget& target : *targets) {
    const auto outcome = group.accept(target.id, session.by(), {std::max(session.connection().timeout, accept_timeout_min), {}});
    if (!outcome && outcome.error().code != Errc::invalid_argument) return report_error(outcome.error());
    if (!outcome) {
      code = refuse(outcome.error().context);
      if (names.size() == 1) return code;
      refused.push_back(target.id);
      continue;
    }
    if (*outcome) accepted.push_back(target.id);
    if (!session.json())
      print(terminal::clean(target.name) + (*outcome ? " is accepted as it is now\n" : " has no regression to accept\n"));
  }
  if (session.json() && names.size() == 1)
    print_json({{"group", group.name()}, {"machine", targets->front().id}, {"accepted", !accepted.empty()}});
  else if (session.json())
    print_json({{"group", group.name()}, {"machines", accepted}, {"refused", refused}});
  else if (targets->empty())
    print("group " + terminal::clean(group.name()) + " has no regression to accept\n");
  warn_of_lasting_freeze(session);
  return code;
}

}  // namespace conclave::locksmith::ctl
