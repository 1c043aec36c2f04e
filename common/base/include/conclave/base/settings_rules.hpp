#pragma once

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>

#include "conclave/base/limits.hpp"
#include "conclave/base/member_list.hpp"
#include "conclave/base/result.hpp"

/// Which cluster settings are valid. The leader decides by these rules, and a dry run predicts its answer by them.
namespace conclave::settings_rules {

inline constexpr std::uint64_t year_millis = 365ULL * 24 * 3600 * 1000;

template <class Settings>
[[nodiscard]] Result<void> check_backup(const Settings& wanted) {
  constexpr std::size_t text_bytes_max = 1024;
  for (const std::string* text : {&wanted.backup_to, &wanted.backup_endpoint, &wanted.backup_key_file}) {
    const bool is_plain = std::ranges::none_of(*text, [](unsigned char byte) { return byte < 0x20 || byte == 0x7f; });
    if (text->size() > text_bytes_max || !is_plain)
      return fail(Errc::invalid_argument,
                  "backup-to, backup-endpoint and backup-key-file must be at most 1 KiB and have no control characters");
  }
  const std::string& to = wanted.backup_to;
  if (!to.empty() && to != "off" && !to.starts_with('/') && !to.starts_with("s3://"))
    return fail(Errc::invalid_argument,
                "backup-to: '" + to + "' must be off, s3://BUCKET/PREFIX or the absolute path of a directory");
  const std::string& endpoint = wanted.backup_endpoint;
  if (!endpoint.empty() && !endpoint.starts_with("http://") && !endpoint.starts_with("https://"))
    return fail(Errc::invalid_argument, "backup-endpoint: '" + endpoint + "' is not http(s)://HOST[:PORT]");
  if (!wanted.backup_key_file.empty() && !wanted.backup_key_file.starts_with('/'))
    return fail(Errc::invalid_argument, "backup-key-file: '" + wanted.backup_key_file + "' is not an absolute path");
  const auto is_span = [](std::uint64_t millis) { return millis == 0 || (millis >= 1000 && millis <= 10 * year_millis); };
  if (!is_span(wanted.backup_copy_every_millis) || !is_span(wanted.backup_keep_millis))
    return fail(Errc::invalid_argument, "backup-copy-every and backup-keep must be between 1s and 3650d");
  return {};
}

template <class Settings>
[[nodiscard]] Result<void> check_declaration(const Settings& wanted) {
  constexpr std::size_t voters_max = 9;
  constexpr std::size_t members_max = 64;
  if (!wanted.leader_zone.empty() && !is_name(wanted.leader_zone))
    return fail(Errc::invalid_argument, "leader-zone must be 1 to 64 letters, digits, '-', '_' or '.'");
  const std::size_t others = wanted.spare_members.size() + wanted.replica_members.size();
  if (wanted.members.empty() && others != 0)
    return fail(Errc::invalid_argument, "spare-members and replica-members need `members`, the names of the voters");
  if (!wanted.members.empty() && wanted.voters != 0)
    return fail(Errc::invalid_argument, "`members` already says how many members vote; remove `voters`");
  if (wanted.members.size() > voters_max || wanted.members.size() + others > members_max)
    return fail(Errc::invalid_argument, "a cluster can have at most 9 voters and 64 members in all");
  std::set<std::string> seen;
  for (const auto* names : {&wanted.members, &wanted.spare_members, &wanted.replica_members}) {
    for (const std::string& name : *names) {
      if (!is_member_name(name))
        return fail(Errc::invalid_argument, "invalid member name '" + name.substr(0, 80) + "': use " + member_name_rule);
      if (!seen.insert(name).second) return fail(Errc::invalid_argument, "the member " + name + " is declared twice");
    }
  }
  return {};
}

/// The bounds are those of the members' own flags. `Settings` has the fields of raft::ClusterSettings.
template <class Settings>
[[nodiscard]] Result<void> check_settings(const Settings& wanted) {
  constexpr std::uint32_t members_wanted_max = 9;
  const auto fits = [](std::uint64_t value, std::uint64_t low, std::uint64_t high) {
    return value == 0 || (value >= low && value <= high);
  };
  const auto is_size = [&](std::uint64_t bytes) { return fits(bytes, limits::data_bytes_min, limits::data_bytes_max); };
  const auto is_span = [&](std::uint64_t millis) {
    return fits(millis, limits::retention_min.count(), limits::retention_max.count());
  };
  if (wanted.voters > members_wanted_max || wanted.spares > members_wanted_max)
    return fail(Errc::invalid_argument, "a cluster can have at most 9 voters and 9 spares");
  if (!is_size(wanted.quota_bytes) || !is_size(wanted.history_bytes))
    return fail(Errc::invalid_argument, "the quota and the history size must be between 1 MiB and 1 TiB");
  if (!is_span(wanted.replace_after_millis) || !is_span(wanted.replace_after_start_millis) ||
      !is_span(wanted.history_retention_millis))
    return fail(Errc::invalid_argument, "replace-after, replace-after-start and history-retention must be between 1s and 365d");
  if (!fits(wanted.max_request_bytes, limits::request_bytes_min, limits::request_bytes_max))
    return fail(Errc::invalid_argument, "max-request-bytes must be between 4 KiB and 10 MiB");
  if (!fits(wanted.max_txn_ops, limits::txn_ops_min, limits::txn_ops_max))
    return fail(Errc::invalid_argument, "max-txn-ops must be between 128 and 10000");
  if (auto declared = check_declaration(wanted); !declared) return declared;
  return check_backup(wanted);
}

}  // namespace conclave::settings_rules
