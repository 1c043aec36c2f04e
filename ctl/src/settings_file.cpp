#include "settings_file.hpp"

#include <array>
#include <limits>
#include <string_view>

#include "conclave/base/duration_text.hpp"
#include "conclave/base/settings_rules.hpp"
#include "conclave/command_line/quantity.hpp"
#include "conclave/command_line/settings.hpp"
#include "print.hpp"

namespace conclave::ctl {
namespace {

using std::chrono::milliseconds;

/// Zero and the empty text mean "as each member has it" on the wire, which is not what somebody means who writes them.
constexpr const char* leave_key_out = "; leave the key out to use each member's own option";

/// One key: how its value is written and read. A value that is zero is left out of a file, or "never".
struct SettingKey {
  std::string_view name;
  std::string (*text)(const ClusterSettings&);
  Result<void> (*set)(ClusterSettings&, const std::string&);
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

std::string toml_text(const std::string& text) { return '"' + text + '"'; }

template <auto Field>
std::string bytes_value(const ClusterSettings& settings) {
  return settings.*Field == 0 ? "" : toml_text(command_line::bytes_text(settings.*Field));
}
template <auto Field>
Result<void> set_bytes(ClusterSettings& settings, const std::string& text) {
  const auto bytes = command_line::parse_bytes(text);
  if (!bytes) return fail(Errc::invalid_argument, "bytes, or a whole number with KiB, MiB, GiB or TiB");
  if (*bytes == 0) return fail(Errc::invalid_argument, std::string("a size of at least 1 MiB") + leave_key_out);
  settings.*Field = *bytes;
  return {};
}

template <auto Field>
std::string span_value(const ClusterSettings& settings) {
  return settings.*Field == milliseconds(0) ? "" : toml_text(duration_text(settings.*Field));
}
template <auto Field>
std::string patience_value(const ClusterSettings& settings) {
  return settings.*Field == milliseconds(0) ? toml_text("never") : span_value<Field>(settings);
}
template <auto Field>
Result<void> set_span(ClusterSettings& settings, const std::string& text) {
  const auto span = parse_duration(text);
  if (!span || *span == milliseconds(0))
    return fail(Errc::invalid_argument, std::string("a duration of at least 1 s, such as 90s, 1h30m or 365d") + leave_key_out);
  settings.*Field = *span;
  return {};
}
template <auto Field>
Result<void> set_span_or_never(ClusterSettings& settings, const std::string& text) {
  const auto span = parse_duration(text == "never" ? "0s" : text);
  if (!span) return fail(Errc::invalid_argument, "a duration such as 90s or 1h30m, or never");
  settings.*Field = *span;
  return {};
}

/// As TOML and JSON both read it.
template <auto Field>
std::string text_value(const ClusterSettings& settings) {
  return (settings.*Field).empty() ? "" : Json(settings.*Field).dump(-1, ' ', false, Json::error_handler_t::replace);
}
template <auto Field>
Result<void> set_text(ClusterSettings& settings, const std::string& text) {
  if (text.empty()) return fail(Errc::invalid_argument, std::string("a location") + leave_key_out);
  settings.*Field = text;
  return {};
}

constexpr std::array<SettingKey, 12> setting_keys = {{
    {"voters", number_text<&ClusterSettings::voters>, set_number<&ClusterSettings::voters>},
    {"spares", number_text<&ClusterSettings::spares>, set_number<&ClusterSettings::spares>},
    {"replace-after", patience_value<&ClusterSettings::replace_after>, set_span_or_never<&ClusterSettings::replace_after>},
    {"replace-after-start", patience_value<&ClusterSettings::replace_after_start>,
     set_span_or_never<&ClusterSettings::replace_after_start>},
    {"quota-bytes", bytes_value<&ClusterSettings::quota_bytes>, set_bytes<&ClusterSettings::quota_bytes>},
    {"history-retention", span_value<&ClusterSettings::history_retention>, set_span<&ClusterSettings::history_retention>},
    {"history-bytes", bytes_value<&ClusterSettings::history_bytes>, set_bytes<&ClusterSettings::history_bytes>},
    {"backup-to", text_value<&ClusterSettings::backup_to>, set_text<&ClusterSettings::backup_to>},
    {"backup-endpoint", text_value<&ClusterSettings::backup_endpoint>, set_text<&ClusterSettings::backup_endpoint>},
    {"backup-key-file", text_value<&ClusterSettings::backup_key_file>, set_text<&ClusterSettings::backup_key_file>},
    {"backup-copy-every", span_value<&ClusterSettings::backup_copy_every>, set_span<&ClusterSettings::backup_copy_every>},
    {"backup-keep", span_value<&ClusterSettings::backup_keep>, set_span<&ClusterSettings::backup_keep>},
}};

Result<void> check_as_the_leader_does(const ClusterSettings& from) {
  const auto millis = [](milliseconds span) { return static_cast<std::uint64_t>(span.count()); };
  struct InLeadersUnits : ClusterSettings {
    std::uint64_t replace_after_millis, replace_after_start_millis, history_retention_millis;
    std::uint64_t backup_copy_every_millis, backup_keep_millis;
  };
  return settings_rules::check_settings(InLeadersUnits{from, millis(from.replace_after), millis(from.replace_after_start),
                                                       millis(from.history_retention), millis(from.backup_copy_every),
                                                       millis(from.backup_keep)});
}

}  // namespace

Result<ClusterSettings> read_settings_file(const std::string& path) {
  command_line::KnownSettings known;
  for (const SettingKey& key : setting_keys) known.flags.emplace_back(key.name);
  const auto file = command_line::read_settings(path, command_line::FileKind::toml, known);
  if (!file) return fail(Errc::invalid_argument, file.error().context);
  ClusterSettings settings;
  for (const SettingKey& key : setting_keys) {
    const auto found = file->find(std::string(key.name));
    if (found == file->end()) continue;
    if (found->second.values.size() != 1)
      return fail(Errc::invalid_argument, found->second.place + ": takes one value, not a list");
    const std::string& text = found->second.values.front();
    if (const auto done = key.set(settings, text); !done)
      return fail(Errc::invalid_argument, found->second.place + ": '" + text + "' is not " + done.error().context);
    // Checked after each key, so that the message can name its line.
    if (const auto valid = check_as_the_leader_does(settings); !valid)
      return fail(Errc::invalid_argument, found->second.place + ": " + valid.error().context);
  }
  return settings;
}

std::vector<std::pair<std::string, std::string>> settings_lines(const ClusterSettings& settings) {
  std::vector<std::pair<std::string, std::string>> lines;
  for (const SettingKey& key : setting_keys) lines.emplace_back(key.name, key.text(settings));
  return lines;
}

}  // namespace conclave::ctl
