#include <absl/strings/str_join.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <limits>
#include <memory>
#include <string_view>

#include "commands.hpp"
#include "conclave/base/duration_text.hpp"
#include "conclave/base/settings_rules.hpp"
#include "conclave/command_line/quantity.hpp"
#include "conclave/command_line/settings.hpp"
#include "conclave/json/parse.hpp"
#include "print.hpp"
#include "settings_wait.hpp"

namespace conclave::ctl {
namespace {

using std::chrono::milliseconds;

/// On the wire, zero and the empty string mean "not set". A file must say that by omitting the key, so both values are rejected.
constexpr const char* leave_key_out = "; leave the key out to use each member's own option";

/// The printer and parser of one setting. A zero value is printed as "never" or omitted.
struct SettingKey {
  std::string_view name;
  std::string (*text)(const ClusterSettings&);
  Result<void> (*set)(ClusterSettings&, const std::string&);
  std::vector<std::string> ClusterSettings::* names = nullptr;  ///< instead of `set`, for a list
  const char* if_unset = "each member uses its own option";
};

template <auto Field>
std::string number_text(const ClusterSettings& settings) {
  return std::to_string(settings.*Field);
}
template <auto Field>
Result<void> set_number(ClusterSettings& settings, const std::string& text) {
  const auto number = command_line::parse_number(text);
  if (!number || *number > std::numeric_limits<std::uint32_t>::max()) return fail(Errc::invalid_argument, "a whole number");
  settings.*Field = static_cast<std::uint32_t>(*number);
  return {};
}

template <auto Field>
std::string count_value(const ClusterSettings& settings) {
  return settings.*Field == 0 ? "" : number_text<Field>(settings);
}
template <auto Field>
Result<void> set_count(ClusterSettings& settings, const std::string& text) {
  if (command_line::parse_number(text) == 0U)
    return fail(Errc::invalid_argument, std::string("a number above zero") + leave_key_out);
  return set_number<Field>(settings, text);
}

std::string toml_text(const std::string& text) { return '"' + text + '"'; }

template <auto Field>
std::string bytes_value(const ClusterSettings& settings) {
  return settings.*Field == 0 ? "" : toml_text(command_line::bytes_text(settings.*Field));
}
template <auto Field>
Result<void> set_bytes(ClusterSettings& settings, const std::string& text) {
  const auto bytes = command_line::parse_bytes(text);
  if (!bytes) return fail(Errc::invalid_argument, "a size in bytes, or a whole number with KiB, MiB, GiB or TiB");
  if (*bytes == 0) return fail(Errc::invalid_argument, std::string("a size above zero") + leave_key_out);
  settings.*Field = *bytes;
  return {};
}

template <auto Field>
std::string duration_value(const ClusterSettings& settings) {
  return settings.*Field == milliseconds(0) ? "" : toml_text(duration_text(settings.*Field));
}
template <auto Field>
std::string duration_or_never_value(const ClusterSettings& settings) {
  return settings.*Field == milliseconds(0) ? toml_text("never") : duration_value<Field>(settings);
}
template <auto Field>
Result<void> set_duration(ClusterSettings& settings, const std::string& text) {
  const auto span = parse_duration(text);
  if (!span || *span == milliseconds(0))
    return fail(Errc::invalid_argument, std::string("a duration of at least 1 s, such as 90s, 1h30m or 365d") + leave_key_out);
  settings.*Field = *span;
  return {};
}
template <auto Field>
Result<void> set_duration_or_never(ClusterSettings& settings, const std::string& text) {
  const auto span = parse_duration(text == "never" ? "0s" : text);
  if (!span) return fail(Errc::invalid_argument, "a duration such as 90s or 1h30m, or never");
  settings.*Field = *span;
  return {};
}

/// Quotes the value so that it is valid in both TOML and JSON.
template <auto Field>
std::string text_value(const ClusterSettings& settings) {
  return (settings.*Field).empty() ? "" : Json(settings.*Field).dump(-1, ' ', false, Json::error_handler_t::replace);
}
template <auto Field>
Result<void> set_text(ClusterSettings& settings, const std::string& text) {
  if (text.empty()) return fail(Errc::invalid_argument, std::string("a valid path or URL") + leave_key_out);
  settings.*Field = text;
  return {};
}

template <auto Field>
std::string names_value(const ClusterSettings& settings) {
  const auto quote = [](std::string* out, const std::string& name) { *out += toml_text(name); };
  return (settings.*Field).empty() ? "" : "[" + absl::StrJoin(settings.*Field, ", ", quote) + "]";
}
template <auto Field>
constexpr SettingKey names_key(std::string_view name) {
  return {name, names_value<Field>, nullptr, Field, "none are declared"};
}

Result<void> set_backup_to(ClusterSettings& settings, const std::string& text) {
  if (text.empty())
    return fail(Errc::invalid_argument,
                R"(a valid path or URL; "off" stops the backup, and "default" uses each member's own option)");
  settings.backup_to = text == "default" ? "" : text;
  return {};
}

Result<void> set_leader_zone(ClusterSettings& settings, const std::string& text) {
  settings.leader_zone = text;
  return {};
}

constexpr std::array<SettingKey, 18> setting_keys = {{
    {"voters", number_text<&ClusterSettings::voters>, set_number<&ClusterSettings::voters>},
    {"spares", number_text<&ClusterSettings::spares>, set_number<&ClusterSettings::spares>},
    {"replace-after", duration_or_never_value<&ClusterSettings::replace_after>,
     set_duration_or_never<&ClusterSettings::replace_after>},
    {"replace-after-start", duration_or_never_value<&ClusterSettings::replace_after_start>,
     set_duration_or_never<&ClusterSettings::replace_after_start>},
    {"quota-bytes", bytes_value<&ClusterSettings::quota_bytes>, set_bytes<&ClusterSettings::quota_bytes>},
    {"history-retention", duration_value<&ClusterSettings::history_retention>, set_duration<&ClusterSettings::history_retention>},
    {"history-bytes", bytes_value<&ClusterSettings::history_bytes>, set_bytes<&ClusterSettings::history_bytes>},
    {"max-request-bytes", bytes_value<&ClusterSettings::max_request_bytes>, set_bytes<&ClusterSettings::max_request_bytes>},
    {"max-txn-ops", count_value<&ClusterSettings::max_txn_ops>, set_count<&ClusterSettings::max_txn_ops>},
    {"backup-to", text_value<&ClusterSettings::backup_to>, set_backup_to},
    {"backup-endpoint", text_value<&ClusterSettings::backup_endpoint>, set_text<&ClusterSettings::backup_endpoint>},
    {"backup-key-file", text_value<&ClusterSettings::backup_key_file>, set_text<&ClusterSettings::backup_key_file>},
    {"backup-copy-every", duration_value<&ClusterSettings::backup_copy_every>, set_duration<&ClusterSettings::backup_copy_every>},
    {"backup-keep", duration_value<&ClusterSettings::backup_keep>, set_duration<&ClusterSettings::backup_keep>},
    names_key<&ClusterSettings::members>("members"),
    names_key<&ClusterSettings::spare_members>("spare-members"),
    names_key<&ClusterSettings::replica_members>("replica-members"),
    {"leader-zone", text_value<&ClusterSettings::leader_zone>, set_leader_zone, nullptr, "the leader may be in any zone"},
}};

Result<void> validate_settings(const ClusterSettings& from) {
  const auto millis = [](milliseconds span) { return static_cast<std::uint64_t>(span.count()); };
  struct InLeadersUnits : ClusterSettings {
    std::uint64_t replace_after_millis, replace_after_start_millis, history_retention_millis;
    std::uint64_t backup_copy_every_millis, backup_keep_millis;
  };
  return settings_rules::check_settings(InLeadersUnits{from, millis(from.replace_after), millis(from.replace_after_start),
                                                       millis(from.history_retention), millis(from.backup_copy_every),
                                                       millis(from.backup_keep)});
}

Result<void> set_from_file(ClusterSettings& settings, const SettingKey& key, const command_line::Setting& setting) {
  if (key.names != nullptr) {
    // `members = 3` would declare a single member named 3, and remove all others.
    if (!setting.is_string_list)
      return fail(Errc::invalid_argument, R"(expected a list of quoted names, such as ["n1", "n2", "n3"])");
    settings.*key.names = setting.values;
    return {};
  }
  if (setting.values.size() != 1) return fail(Errc::invalid_argument, "expected one value, not a list");
  const std::string& text = setting.values.front();
  const auto done = key.set(settings, text);
  return done ? done : fail(Errc::invalid_argument, "'" + text + "' is not " + done.error().context);
}

struct SettingsFile {
  ClusterSettings settings;  ///< omitted ones have their defaults
  bool has_backup_to = false;

  /// A file about something else must not stop or redirect the backup, so without backup-to the omitted backup settings stay.
  /// "off" does not: it would silently overrule a --backup-to that is given later.
  [[nodiscard]] ClusterSettings over(const ClusterSettings& current) const {
    ClusterSettings wanted = settings;
    wanted.version = current.version;
    if (has_backup_to) return wanted;
    if (current.backup_to != "off") wanted.backup_to = current.backup_to;
    if (wanted.backup_endpoint.empty()) wanted.backup_endpoint = current.backup_endpoint;
    if (wanted.backup_key_file.empty()) wanted.backup_key_file = current.backup_key_file;
    if (wanted.backup_copy_every == milliseconds(0)) wanted.backup_copy_every = current.backup_copy_every;
    if (wanted.backup_keep == milliseconds(0)) wanted.backup_keep = current.backup_keep;
    return wanted;
  }
};

/// Errors: invalid_argument, naming the file and the wrong key or line.
Result<SettingsFile> read_settings_file(const std::string& path) {
  command_line::KnownSettings known;
  for (const SettingKey& key : setting_keys) known.flags.emplace_back(key.name);
  const auto file = command_line::read_settings(path, command_line::FileKind::toml, known);
  if (!file) return fail(Errc::invalid_argument, file.error().context);
  // A failed `cluster show > FILE` leaves an empty file.
  if (file->empty())
    return fail(Errc::invalid_argument, path + " has no settings, so nothing was applied; to reset the settings, write voters = 0");
  ClusterSettings settings;
  for (const SettingKey& key : setting_keys) {
    const auto found = file->find(std::string(key.name));
    if (found == file->end()) continue;
    if (const auto done = set_from_file(settings, key, found->second); !done)
      return fail(Errc::invalid_argument, found->second.place + ": " + done.error().context);
    // Checked after each key, so that the message can name its line.
    if (const auto valid = validate_settings(settings); !valid)
      return fail(Errc::invalid_argument, found->second.place + ": " + valid.error().context);
  }
  return SettingsFile{settings, file->contains("backup-to")};
}

/// Every setting with its value in TOML; the value of an unset setting is empty.
std::vector<std::pair<std::string, std::string>> settings_lines(const ClusterSettings& settings) {
  std::vector<std::pair<std::string, std::string>> lines;
  for (const SettingKey& key : setting_keys) lines.emplace_back(key.name, key.text(settings));
  return lines;
}

Json settings_json(const ClusterSettings& settings) {
  Json json{{"version", settings.version}};
  for (const auto& [key, value] : settings_lines(settings)) json[key] = value.empty() ? Json() : parse_json<Json>(value);
  return json;
}

/// The output is valid input for `cluster apply`.
int run_cluster_show(Session& session) {
  const auto answer = session.client().members(session.call());
  if (!answer) return report(answer.error());
  if (session.json()) {
    print_json({{"header", to_json(answer->header)}, {"settings", settings_json(answer->settings)}});
    return exit_ok;
  }
  for (const SettingKey& key : setting_keys) {
    const std::string value = key.text(answer->settings);
    const std::string name(key.name);
    std::puts((value.empty() ? "# " + name + " is not set: " + key.if_unset : name + " = " + value).c_str());
  }
  return exit_ok;
}

/// A line for each key that changes, as "key: old -> new".
std::vector<std::string> differences(const ClusterSettings& from, const ClusterSettings& to) {
  const auto shown = [](const std::string& value) { return value.empty() ? "(not set)" : value; };
  std::vector<std::string> changes;
  const auto before = settings_lines(from);
  const auto after = settings_lines(to);
  for (std::size_t i = 0; i < before.size(); ++i) {
    if (before[i].second != after[i].second)
      changes.push_back(before[i].first + ": " + shown(before[i].second) + " -> " + shown(after[i].second));
  }
  return changes;
}

/// The leader accepts settings only from root. Any other user sees only its own entry in the list of users.
Result<void> check_may_apply(Session& session) {
  const auto rules = session.client().access_list(session.call());
  if (!rules) return fail(rules.error());
  const auto is_root = [](const AccessUser& user) { return std::ranges::count(user.roles, "root") > 0; };
  if (!rules->enabled || std::ranges::any_of(rules->users, is_root)) return {};
  return fail(Errc::permission_denied, "changing the cluster settings needs the role root");
}

int run_cluster_apply_and_wait(Session& session, const std::string& path) {
  const auto file = read_settings_file(path);
  if (!file) return usage_error(file.error().context);
  std::vector<std::string> changes;
  const auto wanted = [&](const ClusterSettings& current) { return file->over(current); };
  const auto done = apply_and_wait(session, wanted, [&](const std::optional<ClusterSettings>& before) {
    if (before) changes = differences(*before, wanted(*before));
    if (session.json()) return;
    for (const std::string& change : changes) std::puts(change.c_str());
    std::puts(changes.empty() ? "nothing changes" : "applied");
    std::fflush(stdout);
  });
  if (!done) {
    // The message says whether the settings are applied; "definite" and "unknown" would be about one request of many.
    program::print_error("conclavectl", done.error().message());
    return exit_error;
  }
  if (session.json())
    print_json({{"changes", changes}, {"applied", !changes.empty()}});
  else if (!file->settings.members.empty())
    std::puts("no undeclared member is left");
  return exit_ok;
}

int run_cluster_apply(Session& session, const std::string& path, bool dry_run) {
  const auto file = read_settings_file(path);
  if (!file) return usage_error(file.error().context);
  const auto now = session.client().members(session.call());
  if (!now) return report(now.error());
  const ClusterSettings wanted = file->over(now->settings);
  const auto changes = differences(now->settings, wanted);
  if (!file->has_backup_to && !wanted.backup_to.empty())
    program::print_error("conclavectl",
                         path + " has no backup-to, so the backup to " + wanted.backup_to +
                             R"( goes on; backup-to = "off" stops it, and "default" leaves it to the members' options)");
  if (!session.json())
    for (const std::string& change : changes) std::puts(change.c_str());
  if (!changes.empty() && !dry_run) {
    if (const auto done = session.client().cluster_apply(wanted, session.call()); !done) return report(done.error());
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
  CLI::App* cluster = app.add_subcommand("cluster", "Show or change cluster settings");
  cluster->require_subcommand(1);
  cluster->add_subcommand("show", "Print the cluster settings as a TOML file for 'cluster apply'")->callback([&run] {
    run = run_cluster_show;
  });

  auto path = std::make_shared<std::string>();
  auto dry_run = std::make_shared<bool>(false);
  CLI::App* apply = cluster->add_subcommand("apply", "Apply the cluster settings in a file and print the changes");
  apply
      ->add_option("FILE", *path,
                   "Settings file in TOML; omitted settings are reset, except those of the backup if backup-to is omitted")
      ->required();
  CLI::Option* const dry = apply->add_flag("--dry-run", *dry_run, "Validate the file and print the changes without applying them");
  auto wait = std::make_shared<bool>(false);
  apply->add_flag("--wait", *wait, "Wait up to --timeout for the cluster to start, and until no undeclared member is left")
      ->excludes(dry);
  apply->callback([path, dry_run, wait, &run] {
    run = [path, dry_run, wait](Session& session) {
      return *wait ? run_cluster_apply_and_wait(session, *path) : run_cluster_apply(session, *path, *dry_run);
    };
  });
}

}  // namespace conclave::ctl
