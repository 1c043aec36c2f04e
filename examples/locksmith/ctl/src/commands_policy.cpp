#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>

#include "commands.hpp"
#include "conclave/locksmith_core/policy.hpp"
#include "conclave/command_line/text.hpp"

namespace conclave::locksmith::ctl {
namespace {

/// A change that the group's rules do not allow is the caller's mistake.
int show_change(Session& session, Group& group, const Result<Policy>& changed, const std::string& text) {
  if (!changed) return report_error(changed.error());
  return show_changed(session, group, text);
}

int run_set_max(Session& session, const std::string& slots) {
  if (const auto amount = parse_amount(slots); !amount) return usage_error("set-max: " + amount.error().context);
  Group group = session.group();
  return show_change(session, group, group.set("slots", slots, session.by(), session.wait()), "Max: " + slots + "\n");
}

int run_show(Session& session) {
  Group group = session.group();
  const auto view = group.status(session.wait());
  if (!view) return report_error(view.error());
  if (view->broken) complain("the group's policy cannot be read: " + *view->broken);
  if (session.json())
    print_json({{"group", view->name}, {"exists", !view->policy_revision.is_zero()}, {"policy", report::json_of(view->policy)}});
  else
    print(report::policy_text(*view, session.look()));
  return view->broken ? exit_error : exit_ok;
}

Result<Policy> with_settings(Policy policy, const std::vector<std::string>& settings) {
  for (const std::string& one : settings) {
    const auto equals = one.find('=');
    if (equals == std::string::npos) return fail(Errc::invalid_argument, "'" + one + "' is not NAME=VALUE");
    auto changed = with_field(std::move(policy), one.substr(0, equals), one.substr(equals + 1));
    if (!changed) return changed;
    policy = std::move(*changed);
  }
  return policy;
}

/// Settings depend on one another (a deadline lies before the automatic release): what does not go forwards may go backwards.
Result<Policy> with_all(const Policy& policy, const std::vector<std::string>& settings) {
  auto forwards = with_settings(policy, settings);
  if (forwards) return forwards;
  auto backwards = with_settings(policy, std::vector<std::string>(settings.rbegin(), settings.rend()));
  return backwards ? std::move(backwards) : std::move(forwards);
}

int run_set(Session& session, const std::vector<std::string>& settings) {
  std::string what;
  for (const std::string& one : settings) what += (what.empty() ? "" : ", ") + one;
  Group group = session.group();
  const auto edit = [&](const Policy& policy) { return with_all(policy, settings); };
  return show_change(session, group, group.change(edit, what, session.by(), session.wait()), {});
}

int run_edit(Session& session, const std::string& path) {
  const auto text = read_json(path, policy_bytes_max);
  if (!text) return report_error(text.error());
  auto policy = parse_policy(*text);
  if (!policy) return report_error({policy.error().code, name_of_input(path) + ": " + policy.error().context});
  Group group = session.group();
  const auto replaced = group.replace(std::move(*policy), session.by(), session.wait());
  if (replaced && replaced->paused) complain("group " + group.name() + " is paused until `locksmithctl resume`");
  return show_change(session, group, replaced, {});
}

int run_remove(Session& session) {
  const auto removed = session.group().remove(session.wait());
  if (!removed && removed.error().code == Errc::invalid_argument) return refuse(removed.error().context);
  if (!removed) return report_error(removed.error());
  if (session.json())
    print_json({{"group", session.group_name()}, {"removed", *removed}});
  else
    print("group " + session.group_name() + (*removed ? " removed\n" : " does not exist\n"));
  return exit_ok;
}

std::string settings_help() {
  std::string text = "Settings:\n";
  for (const PolicyField& field : policy_fields())
    text += "  " + std::string(field.name) + std::string(15 - std::min<std::size_t>(15, field.name.size()), ' ') +
            std::string(field.value) + "\n";
  return text + "\nExamples:\n  locksmithctl group set slots=20% windows='mon-thu 02:00 3h' zone=Europe/Berlin";
}

}  // namespace

int show_changed(Session& session, Group& group, const std::string& text) {
  const auto view = group.status(session.wait());
  if (!view) {
    complain("the change was applied, but the group's new status cannot be read");
    return report_error(view.error());
  }
  const report::Viewer viewer = session.viewer(view->policy);
  if (session.json()) {
    print_json(report::json_of(*view, viewer));
    return exit_ok;
  }
  print(text.empty() ? report::policy_text(*view, session.look()) : terminal::clean(text.substr(0, text.size() - 1)) + "\n");
  if (over_committed(*view) > 0)
    complain("group " + group.name() + " is over-committed by " + std::to_string(over_committed(*view)) + ": " +
             terminal::count_text(view->slots.size(), "machine holds", "machines hold") +
             " a slot; holders keep their slots until they release them");
  return exit_ok;
}

CLI::App& add_policy(CLI::App& app, Verb& run) {
  auto slots = std::make_shared<std::string>();
  CLI::App* set_max = app.add_subcommand("set-max", "Set how many machines may reboot at once")->group("Groups");
  set_max->footer("Examples:\n  locksmithctl set-max 2\n  locksmithctl --group web set-max 20%");
  set_max->add_option("N", *slots, "Number of slots, or a percentage of the group's machines such as 20%")->required();
  set_max->callback([slots, &run] { run = [slots](Session& session) { return run_set_max(session, *slots); }; });

  CLI::App* group = app.add_subcommand("group", "Show or change the group's policy, or remove the group")->group("Groups");
  group->require_subcommand(1);
  group->add_subcommand("show", "Show the policy")->callback([&run] { run = run_show; });
  auto settings = std::make_shared<std::vector<std::string>>();
  CLI::App* set = group->add_subcommand("set", "Change settings of the policy")->footer(settings_help());
  set->add_option("SETTING", *settings, "One or more NAME=VALUE pairs, applied atomically")->required();
  set->callback([settings, &run] { run = [settings](Session& session) { return run_set(session, *settings); }; });
  auto path = std::make_shared<std::string>();
  CLI::App* edit = group->add_subcommand("edit", "Replace the policy with a JSON document");
  edit->footer("Examples:\n  locksmithctl -o json group show | jq .policy >policy.json\n  locksmithctl group edit policy.json");
  edit->add_option("FILE", *path, "JSON file with the new policy (default: standard input)");
  edit->callback([path, &run] { run = [path](Session& session) { return run_edit(session, *path); }; });

  group->add_subcommand("remove", "Remove an unused group with its policy and history")->callback([&run] { run = run_remove; });
  return *group;
}

}  // namespace conclave::locksmith::ctl
