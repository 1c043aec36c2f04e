#include "conclave/command_line/settings.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <optional>

#include "conclave/base/text.hpp"
#include "settings_lines.hpp"

namespace conclave::command_line {
namespace {

constexpr std::size_t file_bytes_max = 1024 * 1024;
constexpr std::size_t names_told_max = 10;

/// As flags are written: "PRE_HOOK" is "pre-hook".
std::string flag_form(std::string_view name) {
  std::string flag(name);
  std::transform(flag.begin(), flag.end(), flag.begin(),
                 [](char c) { return c == '_' ? '-' : static_cast<char>(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c); });
  return flag;
}

bool has_small_letter(std::string_view name) {
  return std::any_of(name.begin(), name.end(), [](char c) { return c >= 'a' && c <= 'z'; });
}

/// What a name stands for. Where several lines set one flag, the lowest rank counts, and of these the last line.
struct Meaning {
  std::string flag;
  enum class Rank : std::uint8_t { variable, other_name, flag } rank = Rank::variable;
};

class Names {
 public:
  Names(const KnownSettings& known, FileKind kind) : known_(known), kind_(kind) {}

  /// Nothing: it is another program's. An error says what is wrong with it.
  [[nodiscard]] Result<std::optional<Meaning>> meaning_of(const std::string& name) const {
    using Rank = Meaning::Rank;
    const std::string words = flag_form(name);
    const std::string prefix = flag_form(known_.prefix);
    const bool has_prefix = !prefix.empty() && words.starts_with(prefix);
    if (has_prefix && is_flag(words.substr(prefix.size()))) return Meaning{words.substr(prefix.size()), Rank::variable};
    for (const auto& [other, flag] : known_.also)
      if (flag_form(other) == words) return Meaning{flag, Rank::other_name};
    const bool is_ours = kind_ == FileKind::toml || has_small_letter(name);
    if (is_ours && is_flag(words)) return Meaning{words, Rank::flag};
    if (is_ours || has_prefix) return fail(Errc::invalid_argument, "the key '" + name + "' is not known; " + names_of_keys());
    if (std::find(known_.foreign.begin(), known_.foreign.end(), name) != known_.foreign.end()) return std::nullopt;
    if (const auto flag = flag_of_wrong_prefix(words))
      return fail(Errc::invalid_argument, "'" + name + "' is not read; write " + variable_name(known_.prefix, *flag));
    return std::nullopt;
  }

 private:
  [[nodiscard]] std::string names_of_keys() const {
    if (known_.flags.size() > names_told_max) return "the keys are the flags without dashes";
    std::string names = "there are ";
    for (const std::string& flag : known_.flags) names += (&flag == &known_.flags.front() ? "" : ", ") + flag;
    return names;
  }
  [[nodiscard]] bool is_flag(const std::string& words) const {
    return std::find(known_.flags.begin(), known_.flags.end(), words) != known_.flags.end();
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
};

/// What sh takes for a comment and systemd for a part of the value.
bool has_doubtful_comment(const SettingsLine& line) {
  return !line.is_quoted &&
         (line.values.front().find(" #") != std::string::npos || line.values.front().find("\t#") != std::string::npos);
}

bool ends_in_toml(const std::string& path) { return flag_form(path).ends_with(".toml"); }

}  // namespace

std::string variable_name(const std::string& prefix, std::string flag) {
  std::transform(flag.begin(), flag.end(), flag.begin(),
                 [](char c) { return c == '-' ? '_' : static_cast<char>(c >= 'a' && c <= 'z' ? c - 'a' + 'A' : c); });
  return prefix + flag;
}

Result<Settings> parse_settings(std::string_view bytes, const std::string& path, FileKind kind, const KnownSettings& known) {
  const auto text = decode_text(bytes, path);
  if (!text) return fail(text.error());
  if (kind == FileKind::by_name) kind = ends_in_toml(path) ? FileKind::toml : FileKind::variables;
  auto lines = kind == FileKind::toml ? lines_of_toml(*text, path) : lines_of_variables(*text, path);
  if (!lines) return fail(lines.error());
  const Names names(known, kind);
  Settings settings;
  std::map<std::string, Meaning::Rank> ranks;
  for (SettingsLine& line : *lines) {
    const auto meaning = names.meaning_of(line.name);
    if (!meaning) return wrong_line(path, line.line, meaning.error().context);
    if (!*meaning) continue;
    const auto& [flag, rank] = **meaning;
    const bool is_command = std::find(known.commands.begin(), known.commands.end(), flag) != known.commands.end();
    if (kind == FileKind::variables && !is_command && has_doubtful_comment(line))
      return wrong_line(path, line.line, line.name + ": a comment has a line of its own; if this is none, put the value in quotes");
    if (const auto before = ranks.find(flag); before != ranks.end() && before->second < rank) continue;
    ranks[flag] = rank;
    settings[flag] = {std::move(line.values), path + ":" + std::to_string(line.line) + ": " + line.name};
  }
  return settings;
}

Result<Settings> read_settings(const std::string& path, FileKind kind, const KnownSettings& known) {
  std::ifstream file(path, std::ios::binary);
  std::string bytes(file_bytes_max + 1, '\0');
  if (file.is_open()) file.read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
  if (!file.is_open() || file.bad()) return fail(Errc::io_error, path + " cannot be read: " + std::strerror(errno));
  bytes.resize(static_cast<std::size_t>(file.gcount()));
  if (bytes.size() > file_bytes_max) return fail(Errc::too_large, path + " has more than 1 MiB");
  return parse_settings(bytes, path, kind, known);
}

std::string with_place(const Settings& settings, std::string message) {
  for (const auto& [flag, setting] : settings) {
    const std::size_t at = message.find("--" + flag);
    if (at == std::string::npos) continue;
    const char after = at + 2 + flag.size() < message.size() ? message[at + 2 + flag.size()] : ' ';
    if (after == '-' || (after >= 'a' && after <= 'z')) continue;  // the beginning of another one
    return setting.place.substr(0, setting.place.rfind(": ")) + ": " + message;
  }
  return message;
}

}  // namespace conclave::command_line
