#include "conclave/command_line/settings.hpp"

#include <toml++/toml.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <numeric>
#include <optional>
#include <sstream>
#include <utility>

#include "assignments.hpp"
#include "conclave/base/text.hpp"
#include "conclave/command_line/file_extras.hpp"
#include "conclave/posix/read_file.hpp"

namespace conclave::command_line {
namespace {

constexpr std::size_t file_bytes_max = 1024 * 1024;
constexpr std::size_t names_listed_max = 10;

struct SettingsLine {
  std::string name;
  std::vector<std::string> values;
  std::size_t line = 1;
  bool is_string_list = false;
};

Unexpected wrong_line(const std::string& path, std::size_t line, const std::string& cause) {
  return fail(Errc::invalid_argument, path + ":" + std::to_string(line) + ": " + cause);
}

std::optional<std::string> text_of_value(const toml::node& node) {
  if (const auto* text = node.as_string()) return text->get();
  if (const auto* number = node.as_integer()) return std::to_string(number->get());
  if (const auto* truth = node.as_boolean()) return truth->get() ? "true" : "false";
  if (!node.is_floating_point()) return std::nullopt;
  std::ostringstream number;
  number << node.value_or(0.0);
  return number.str();
}

Result<std::vector<SettingsLine>> lines_of_toml(std::string_view text, const std::string& path) {
  toml::table table;
  try {
    table = toml::parse(text, path);
  } catch (const toml::parse_error& error) {
    return wrong_line(path, error.source().begin.line, std::string(error.description()));
  }
  std::vector<SettingsLine> lines;
  for (const auto& [key, node] : std::as_const(table)) {
    SettingsLine line{std::string(key.str()), {}, key.source().begin.line, false};
    const auto add = [&](const toml::node& one) {
      auto value = text_of_value(one);
      if (value) line.values.push_back(std::move(*value));
      return value.has_value();
    };
    const auto* list = node.as_array();
    if (list == nullptr ? !add(node) : !std::all_of(list->begin(), list->end(), add))
      return wrong_line(path, line.line,
                        "'" + line.name + "' must be a quoted string, a number, true or false, or a list of these");
    line.is_string_list = list != nullptr && (list->empty() || list->is_homogeneous(toml::node_type::string));
    lines.push_back(std::move(line));
  }
  std::sort(lines.begin(), lines.end(), [](const SettingsLine& a, const SettingsLine& b) { return a.line < b.line; });
  return lines;
}

/// As flags are written: "PRE_HOOK" is "pre-hook".
std::string flag_form(std::string_view name) {
  std::string flag(name);
  std::transform(flag.begin(), flag.end(), flag.begin(),
                 [](char c) { return c == '_' ? '-' : static_cast<char>(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c); });
  return flag;
}

bool is_variable_name(std::string_view name) { return name.find_first_of("-.") == std::string_view::npos; }

/// Variables are written in capitals, except for http_proxy and its relatives. Another name may be meant as a flag's.
bool looks_like_flag(const std::string& name) { return has_small_letter(name) && !name.ends_with("_proxy"); }

/// Whether one character is missing, added or changed, or two are swapped.
bool is_typo_of(std::string_view written, std::string_view name) {
  return written.size() <= name.size() + 1 && edit_distance(written, name) <= 1;
}

/// Short names are often that close by chance. AGENT2_FLAGS and _AGENT_FLAGS differ from AGENT_FLAGS on purpose.
bool is_typo_of_variable(std::string_view written, std::string_view name) {
  constexpr std::size_t length_min = 11;
  const bool is_marked = written.starts_with('_') || written.find_first_of("0123456789") != std::string_view::npos;
  return name.size() >= length_min && !(is_marked && written.size() > name.size()) && is_typo_of(written, name);
}

/// The flag that a name sets. If several lines set one flag, the lowest rank wins, and among equal ranks the last line.
struct Meaning {
  std::string flag;
  enum class Rank : std::uint8_t { variable, other_name, flag } rank = Rank::variable;
};

class Names {
 public:
  Names(const KnownSettings& known, FileKind kind, bool is_environment_file)
      : known_(known), kind_(kind), is_environment_file_(is_environment_file) {}

  /// Returns nothing for another program's variable, and an error for a misspelt name.
  [[nodiscard]] Result<std::optional<Meaning>> meaning_of(const std::string& name) const {
    using Rank = Meaning::Rank;
    const std::string words = flag_form(name);
    const std::string prefix = flag_form(known_.prefix);
    const bool has_prefix = !prefix.empty() && words.starts_with(prefix);
    if (has_prefix && is_flag(words.substr(prefix.size()))) return Meaning{words.substr(prefix.size()), Rank::variable};
    for (const auto& [other, flag] : known_.also)
      if (flag_form(other) == words) return Meaning{flag, Rank::other_name};
    const bool is_ours = kind_ == FileKind::toml || (looks_like_flag(name) && !may_be_for_commands(name));
    if (is_ours && is_flag(words)) return Meaning{words, Rank::flag};
    if (is_ours || has_prefix) return fail(Errc::invalid_argument, "unknown setting '" + name + "'; " + names_of_keys());
    if (is_listed_as_foreign(name)) return std::nullopt;
    if (const auto flag = flag_of_wrong_prefix(words))
      return fail(Errc::invalid_argument, "unknown variable '" + name + "'; rename it to " + variable_name(known_.prefix, *flag));
    if (const auto meant = variable_like(variable_name("", name)))
      return fail(Errc::invalid_argument, "unknown variable '" + name + "'; rename it to " + *meant);
    return std::nullopt;
  }

  [[nodiscard]] ValueKind value_kind(const std::string& name) const {
    const auto meaning = meaning_of(name);
    if (!meaning || !*meaning) return ValueKind::foreign;
    const std::string& flag = (*meaning)->flag;
    if (std::find(known_.commands.begin(), known_.commands.end(), flag) != known_.commands.end()) return ValueKind::command;
    return flag.ends_with("-flags") ? ValueKind::flags : ValueKind::plain;
  }

  [[nodiscard]] bool is_listed_as_foreign(const std::string& name) const {
    return std::ranges::find(known_.foreign, name) != known_.foreign.end();
  }

 private:
  [[nodiscard]] bool may_be_for_commands(const std::string& name) const {
    const auto is_meant = [words = flag_form(name)](const std::string& flag) { return is_typo_of(words, flag); };
    return is_environment_file_ && is_variable_name(name) && std::ranges::none_of(known_.flags, is_meant);
  }
  [[nodiscard]] std::string names_of_keys() const {
    if (known_.flags.size() > names_listed_max) return "settings are named like the flags in --help, without the leading dashes";
    std::string names = "valid settings are ";
    for (const std::string& flag : known_.flags) names += (&flag == &known_.flags.front() ? "" : ", ") + flag;
    return names;
  }
  [[nodiscard]] bool is_flag(const std::string& words) const {
    return std::find(known_.flags.begin(), known_.flags.end(), words) != known_.flags.end();
  }
  [[nodiscard]] std::optional<std::string> variable_like(const std::string& name) const {
    for (const std::string& flag : known_.flags)
      if (std::string variable = variable_name(known_.prefix, flag); is_typo_of_variable(name, variable)) return variable;
    for (const auto& [variable, flag] : known_.also)
      if (is_typo_of_variable(name, variable)) return variable;
    return std::nullopt;
  }
  /// "STRATEGY" and "LOCKSMITH_STRATEGY" are meant for us; "NGINX_GROUP" is not.
  [[nodiscard]] std::optional<std::string> flag_of_wrong_prefix(const std::string& words) const {
    if (is_flag(words)) return words;
    static constexpr std::array<std::string_view, 2> ours{"locksmith", "conclave"};
    if (std::none_of(ours.begin(), ours.end(), [&](std::string_view one) { return words.find(one) != std::string::npos; }))
      return std::nullopt;
    for (const std::string& flag : known_.flags)
      if (words.ends_with("-" + flag)) return flag;
    return std::nullopt;
  }

  const KnownSettings& known_;
  FileKind kind_;
  bool is_environment_file_;
};

/// Sorts the lines of a file into settings, variables for commands, warnings and errors. A wrong value is an error only if the
/// program itself would use it.
class VariableLines {
 public:
  VariableLines(const std::string& path, const Names& names, FileExtras& extras) : path_(path), names_(names), extras_(extras) {}

  /// `has_carriage_returns`: of the file before it was decoded, which is how systemd sees it.
  Result<std::vector<SettingsLine>> read(std::string_view text, bool is_environment_file, bool has_carriage_returns) {
    const auto assignments = parse_assignments(text, path_, is_environment_file);
    if (!assignments) return fail(assignments.error());
    const std::span<const Assignment> all(*assignments);
    const auto is_setting = [&](const std::string& name) {
      return !has_small_letter(name) && names_.value_kind(name) != ValueKind::foreign;
    };
    std::vector<SettingsLine> lines;
    for (std::size_t i = 0; i < all.size(); ++i) {
      const Assignment& one = all[i];
      if (one.is_builtin) {
        // All variables are passed on anyway, which is what "set -a" and "export NAME" ask for.
        if (one.name != "set" && one.name != "export") warn(one, "the line is ignored, because no shell runs this file");
        continue;
      }
      const ValueKind kind = names_.value_kind(one.name);
      CheckedValue checked = check_assignment(one, kind, {all.first(i), extras_.variables, is_setting});
      auto& [severity, why] = checked.finding;
      if (has_carriage_returns && one.is_continued && one.is_read_by_systemd && severity < Severity::wrong)
        checked.finding = {Severity::wrong, "systemd cannot continue a line that ends in CR; save the file with LF line ends"};
      if (severity == Severity::hides_setting || (severity == Severity::wrong && is_used(one, kind, all.subspan(i + 1))))
        return wrong_line(path_, one.line, one.name + ": " + why);
      if (severity != Severity::none && (is_environment_file || kind != ValueKind::foreign)) warn(one, why);
      if (is_environment_file) pass_on(one, kind, checked);
      lines.push_back({one.name, {std::move(checked.value)}, one.line});
    }
    return lines;
  }

 private:
  [[nodiscard]] bool is_used(const Assignment& one, ValueKind kind, std::span<const Assignment> later) const {
    const bool is_for_other_service = kind == ValueKind::flags && names_.is_listed_as_foreign(one.name);
    const auto replaces = [&](const Assignment& other) {
      return other.name == one.name && (other.is_read_by_systemd || !one.is_read_by_systemd);
    };
    return kind != ValueKind::foreign && !is_for_other_service && std::ranges::none_of(later, replaces);
  }

  void pass_on(const Assignment& one, ValueKind kind, const CheckedValue& checked) {
    extras_.variables.erase(one.name);
    if (checked.finding.severity == Severity::wrong || !is_variable_name(one.name)) return;
    extras_.variables[one.name] = checked.value;
    if (checked.misread && one.is_read_by_systemd) extras_.misread[one.name] = *checked.misread;
    if (kind != ValueKind::foreign) return;
    // systemd gives every service a PATH, for example, and only a line without "export" replaces that.
    if (const char* const set = std::getenv(one.name.c_str()); one.is_exported && set != nullptr && set != checked.value)
      warn(one, "the value in the environment takes precedence; remove 'export', so that systemd reads the line");
    else if (!one.is_exported && looks_like_flag(one.name))
      warn(one, "this is no setting, so only commands get it; if that is intended, begin the line with 'export'");
  }

  void warn(const Assignment& one, const std::string& why) {
    extras_.warnings.push_back(path_ + ":" + std::to_string(one.line) + ": " + one.name + ": " + why);
  }

  const std::string& path_;
  const Names& names_;
  FileExtras& extras_;
};

bool ends_in_toml(const std::string& path) { return flag_form(path).ends_with(".toml"); }

}  // namespace

std::string variable_name(const std::string& prefix, std::string flag) {
  std::transform(flag.begin(), flag.end(), flag.begin(),
                 [](char c) { return c == '-' ? '_' : static_cast<char>(c >= 'a' && c <= 'z' ? c - 'a' + 'A' : c); });
  return prefix + flag;
}

Result<Settings> parse_settings(std::string_view bytes, const std::string& path, FileKind kind, const KnownSettings& known) {
  FileExtras unused;
  return parse_settings(bytes, path, kind, known, unused);
}

Result<Settings> parse_settings(std::string_view bytes, const std::string& path, FileKind kind, const KnownSettings& known,
                                FileExtras& extras) {
  const auto text = decode_text(bytes, path);
  if (!text) return fail(text.error());
  const bool is_environment_file = kind == FileKind::variables;
  if (kind == FileKind::by_name) kind = ends_in_toml(path) ? FileKind::toml : FileKind::variables;
  const Names names(known, kind, is_environment_file);
  const bool has_carriage_returns = bytes.find('\r') != std::string_view::npos;
  auto lines = kind == FileKind::toml ? lines_of_toml(*text, path)
                                      : VariableLines(path, names, extras).read(*text, is_environment_file, has_carriage_returns);
  if (!lines) return fail(lines.error());
  Settings settings;
  std::map<std::string, Meaning::Rank> ranks;
  for (SettingsLine& line : *lines) {
    const auto meaning = names.meaning_of(line.name);
    if (!meaning) return wrong_line(path, line.line, meaning.error().context);
    if (!*meaning) continue;
    const auto& [flag, rank] = **meaning;
    // TOML forbids a repeated key, but cannot know that client-cert-auth and client_cert_auth are the same.
    if (kind == FileKind::toml && !flag.empty() && settings.contains(flag) && settings[flag].values != line.values)
      return wrong_line(path, line.line, line.name + " contradicts " + settings[flag].place + "; remove one of them");
    if (const auto before = ranks.find(flag); before != ranks.end() && before->second < rank) continue;
    ranks[flag] = rank;
    settings[flag] = {std::move(line.values), path + ":" + std::to_string(line.line) + ": " + line.name, line.is_string_list};
  }
  return settings;
}

Result<Settings> read_settings(const std::string& path, FileKind kind, const KnownSettings& known) {
  FileExtras unused;
  return read_settings(path, kind, known, unused);
}

Result<Settings> read_settings(const std::string& path, FileKind kind, const KnownSettings& known, FileExtras& extras) {
  const auto file = posix::read_file(path, file_bytes_max + 1);
  if (file.error != 0) return fail(Errc::io_error, "cannot read " + path + ": " + file.reason());
  if (file.bytes.size() > file_bytes_max) return fail(Errc::too_large, "cannot read " + path + ": the file is larger than 1 MiB");
  return parse_settings(file.bytes, path, kind, known, extras);
}

void apply_extras(const std::string& program, const FileExtras& extras) {
  for (const std::string& warning : extras.warnings) std::fprintf(stderr, "%s: warning: %s\n", program.c_str(), warning.c_str());
  for (const auto& [name, value] : extras.variables) ::setenv(name.c_str(), value.c_str(), 0);
}

std::string with_place(const Settings& settings, std::string message) {
  for (const auto& [flag, setting] : settings) {
    const std::size_t at = message.find("--" + flag);
    if (at == std::string::npos) continue;
    const char after = at + 2 + flag.size() < message.size() ? message[at + 2 + flag.size()] : ' ';
    if (after == '-' || (after >= 'a' && after <= 'z')) continue;  // a longer flag that starts with this one
    return setting.place.substr(0, setting.place.rfind(": ")) + ": " + message;
  }
  return message;
}

std::size_t edit_distance(std::string_view from, std::string_view to) {
  std::vector<std::size_t> row(to.size() + 1), above(row), two_above(row);
  std::iota(row.begin(), row.end(), std::size_t{0});
  for (std::size_t i = 0; i < from.size(); ++i) {
    two_above.swap(above);
    above.swap(row);
    row[0] = i + 1;
    for (std::size_t j = 0; j < to.size(); ++j) {
      row[j + 1] = std::min({above[j] + (from[i] == to[j] ? 0 : 1), above[j + 1] + 1, row[j] + 1});
      if (i > 0 && j > 0 && from[i] == to[j - 1] && from[i - 1] == to[j]) row[j + 1] = std::min(row[j + 1], two_above[j - 1] + 1);
    }
  }
  return row.back();
}

}  // namespace conclave::command_line
