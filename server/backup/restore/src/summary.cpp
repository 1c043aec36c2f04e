#include "actions.hpp"

#include <algorithm>
#include <variant>
#include <vector>

#include "conclave/backup/times.hpp"
#include "conclave/base/duration_text.hpp"
#include "conclave/command_line/quantity.hpp"
#include "conclave/command_line/text.hpp"

namespace conclave::restore {
namespace {

backup::TimeOfDay time_at(std::int64_t millis) { return backup::TimeOfDay(std::chrono::milliseconds(millis)); }

std::string time_line(const std::optional<std::int64_t>& millis) {
  if (!millis || *millis == 0) return "unknown";
  const auto age = std::chrono::floor<std::chrono::seconds>(backup::time_now() - time_at(*millis));
  return backup::text_of_time(time_at(*millis)) +
         (age.count() < 0 ? " (ahead of this machine's clock)" : " (" + duration_text(age) + " ago)");
}

/// Those that differ from their defaults, by the names that `conclavectl cluster show` has.
std::string settings_line(const std::optional<raft::ClusterSettings>& found) {
  if (!found) return "not in this backup; apply them again with conclavectl cluster apply";
  const raft::ClusterSettings& settings = *found;
  const raft::ClusterSettings defaults;
  std::string line;
  const auto add = [&](const char* name, auto field, auto text) {
    if (settings.*field != defaults.*field) line += (line.empty() ? "" : ", ") + std::string(name) + " = " + text(settings.*field);
  };
  const auto number = [](std::uint32_t value) { return std::to_string(value); };
  const auto span = [](std::uint64_t millis) {
    return millis == 0 ? "never" : duration_text(std::chrono::milliseconds(static_cast<std::int64_t>(millis)));
  };
  const auto names = [](const std::vector<std::string>& list) {
    std::string text;
    for (const std::string& name : list) text += (text.empty() ? "" : ", ") + name;
    return "[" + text + "]";
  };
  using Settings = raft::ClusterSettings;
  add("members", &Settings::members, names);
  add("spare-members", &Settings::spare_members, names);
  add("replica-members", &Settings::replica_members, names);
  add("leader-zone", &Settings::leader_zone, [](const std::string& zone) { return zone; });
  add("voters", &Settings::voters, number);
  add("spares", &Settings::spares, number);
  add("replace-after", &Settings::replace_after_millis, span);
  add("replace-after-start", &Settings::replace_after_start_millis, span);
  add("quota-bytes", &Settings::quota_bytes, command_line::bytes_text);
  add("history-retention", &Settings::history_retention_millis, span);
  add("history-bytes", &Settings::history_bytes, command_line::bytes_text);
  add("max-request-bytes", &Settings::max_request_bytes, command_line::bytes_text);
  add("max-txn-ops", &Settings::max_txn_ops, number);
  add("backup-key-file", &Settings::backup_key_file, [](const std::string& path) { return path; });
  add("backup-copy-every", &Settings::backup_copy_every_millis, span);
  add("backup-keep", &Settings::backup_keep_millis, span);
  return (line.empty() ? "the defaults" : line) + "; the backup location is not restored";
}

}  // namespace

Result<std::string> summary_of(const RestoredState& state) {
  const auto counts = totals_of(state);
  if (!counts) return fail(counts.error());
  std::string text = "  time:      " + time_line(state.millis) + "\n";
  if (state.span)
    text += "  backup:    covers " + backup::text_of_time(time_at(state.span->first_millis)) + " (revision " +
            to_string(state.span->first_revision) + ") to " + backup::text_of_time(time_at(state.span->last_millis)) + "\n";
  if (state.is_imported())
    text +=
        "  origin:    etcd's format, with history from revision " + to_string(std::max(state.meta.compacted, Revision(1))) + "\n";
  else
    text += "  origin:    cluster " + to_string(state.cluster) + ", timeline " +
            (state.timeline.is_zero() ? "unknown" : to_string(state.timeline)) + "\n";
  text += "  data:      " + terminal::count_text(counts->keys, "key") + ", " + terminal::count_text(counts->leases, "lease") + "\n";
  text += std::string("  access:    access control is ") + (counts->access_control ? "on" : "off") + "; " +
          terminal::count_text(counts->users, "user") + ", " + terminal::count_text(counts->roles, "role") + ", " +
          terminal::count_text(counts->quotas, "quota") + "\n";
  return text + "  settings:  " + settings_line(state.settings) + "\n";
}

}  // namespace conclave::restore
