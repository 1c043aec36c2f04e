#include <algorithm>
#include <cstdio>
#include <memory>

#include "commands.hpp"
#include "print.hpp"
#include "settings_file.hpp"

namespace conclave::ctl {
namespace {

Json settings_json(const ClusterSettings& settings) {
  Json json{{"version", settings.version}};
  for (const auto& [key, value] : settings_lines(settings)) json[key] = value.empty() ? Json() : Json::parse(value);
  return json;
}

/// What it prints is a file for `apply`.
int run_cluster_show(Session& session) {
  const auto answer = session.client().members(session.call());
  if (!answer) return report(answer.error());
  if (session.json()) {
    print_json({{"header", to_json(answer->header)}, {"settings", settings_json(answer->settings)}});
    return exit_ok;
  }
  for (const auto& [key, value] : settings_lines(answer->settings)) {
    if (value.empty())
      std::printf("# %s = as each member has it\n", key.c_str());
    else
      std::printf("%s = %s\n", key.c_str(), value.c_str());
  }
  return exit_ok;
}

/// A line for each key that changes, as "key: old -> new".
std::vector<std::string> differences(const ClusterSettings& from, const ClusterSettings& to) {
  const auto spoken = [](const std::string& value) { return value.empty() ? "as each member has it" : value; };
  std::vector<std::string> changes;
  const auto before = settings_lines(from);
  const auto after = settings_lines(to);
  for (std::size_t i = 0; i < before.size(); ++i) {
    if (before[i].second != after[i].second)
      changes.push_back(before[i].first + ": " + spoken(before[i].second) + " -> " + spoken(after[i].second));
  }
  return changes;
}

/// The leader takes settings only from root. A user who is not root sees only the own entry in the list of users.
Result<void> check_may_apply(Session& session) {
  const auto rules = session.client().access_list(session.call());
  if (!rules) return rules.error().code == Errc::unsupported ? Result<void>() : fail(rules.error());
  const auto is_root = [](const AccessUser& user) { return std::ranges::count(user.roles, "root") > 0; };
  if (!rules->enabled || std::ranges::any_of(rules->users, is_root)) return {};
  return fail(Errc::permission_denied, "changing the cluster settings needs the role root");
}

int run_cluster_apply(Session& session, const std::string& path, bool dry_run) {
  auto wanted = read_settings_file(path);
  if (!wanted) return usage_error(wanted.error().context);
  const auto now = session.client().members(session.call());
  if (!now) return report(now.error());
  wanted->version = now->settings.version;
  const auto changes = differences(now->settings, *wanted);
  if (!session.json())
    for (const std::string& change : changes) std::puts(change.c_str());
  if (!changes.empty() && !dry_run) {
    if (const auto done = session.client().cluster_apply(*wanted, session.call()); !done) return report(done.error());
  }
  if (!changes.empty() && dry_run) {
    if (const auto allowed = check_may_apply(session); !allowed) return report(allowed.error());
  }
  const char* outcome = changes.empty() ? "nothing changes" : dry_run ? "not applied: --dry-run" : "applied";
  if (session.json())
    print_json({{"changes", changes}, {"applied", !changes.empty() && !dry_run}});
  else
    std::puts(outcome);
  return exit_ok;
}

}  // namespace

void add_settings(CLI::App& app, Run& run) {
  CLI::App* cluster = app.add_subcommand("cluster", "What the cluster is to be; the leader works towards it");
  cluster->require_subcommand(1);
  cluster->add_subcommand("show", "Print it as a file for apply")->callback([&run] { run = run_cluster_show; });

  auto path = std::make_shared<std::string>();
  auto dry_run = std::make_shared<bool>(false);
  CLI::App* apply = cluster->add_subcommand("apply", "Show what a file changes, and change it");
  apply->add_option("FILE", *path, "TOML; a key that is left out has its default")->required();
  apply->add_flag("--dry-run", *dry_run, "check the file and show the changes, but do not make them");
  apply->callback(
      [path, dry_run, &run] { run = [path, dry_run](Session& session) { return run_cluster_apply(session, *path, *dry_run); }; });
}

}  // namespace conclave::ctl
