#include "etcd_config_file.hpp"

#include <absl/strings/ascii.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>
#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <set>

#include "conclave/base/text.hpp"
#include "conclave/posix/read_file.hpp"
#include "etcd_flags.hpp"

namespace conclave::options {
namespace {

using FileSettings = std::vector<std::pair<std::string, EtcdValue>>;

constexpr std::size_t config_file_bytes_max = std::size_t{1} << 20U;
constexpr std::size_t file_settings_max = 500;
constexpr const char* key_characters = "abcdefghijklmnopqrstuvwxyz0123456789-_.";
constexpr const char* expected_yaml_line = "expected lines of the form 'name: value', with a space after the colon";

/// Lines count from 0, as in yaml-cpp.
[[noreturn]] void reject_yaml_line(int line, const std::string& why) {
  YAML::Mark mark;
  mark.line = line;
  throw YAML::Exception(mark, why);
}

bool is_security_section(const std::string& key) { return key == "client-transport-security" || key == "peer-transport-security"; }
bool is_yaml_section(const std::string& key) { return is_security_section(key) || key == "socket-options"; }
bool is_file_setting(const std::string& name) { return find_etcd_flag(name) != nullptr || name == "client-cert-allowed-cn"; }
bool has_no_value(const YAML::Node& node) { return node.IsScalar() ? node.Scalar().empty() : node.size() == 0; }

std::string flag_of_key(const std::string& section, const std::string& key) {
  if (section.empty()) return key;
  if (section == "socket-options") return "socket-" + key;
  const bool of_peers = section == "peer-transport-security";
  if (key.starts_with("allowed-")) return (of_peers ? "peer-cert-" : "client-cert-") + key;
  if (key == "crl-file" && !of_peers) return "client-crl-file";
  return of_peers && key != "peer-client-cert-auth" ? "peer-" + key : key;
}

bool is_key_of_any_section(const std::string& key) {
  return is_yaml_section(key) || is_file_setting(key) || is_file_setting(flag_of_key("peer-transport-security", key));
}

bool takes_number(const EtcdFlag& flag) {
  constexpr std::array<std::string_view, 8> endings = {"-bytes", "-count",   "-interval", "-timeout",
                                                       "-ops",   "-streams", "-ttl",      "-cost"};
  return std::ranges::any_of(endings, [&](std::string_view ending) { return flag.name.ends_with(ending); });
}

/// YAML also has 8_589_934_592, and 8.589934592e+09, which Helm writes for large numbers. Any other text stays as it is.
std::string plain_number(const std::string& text) {
  constexpr double exact_max = 0x1p53;
  std::string digits = text.substr(text.starts_with('+') ? 1 : 0);
  std::erase(digits, '_');
  double number = 0;
  if (!absl::SimpleAtod(digits, &number)) return text;
  if (digits.find_first_of(".eE") == std::string::npos) return digits;
  return std::abs(number) <= exact_max && std::trunc(number) == number ? std::to_string(std::llround(number)) : text;
}

std::string flag_text_of(const YAML::Node& value, const EtcdFlag& flag) {
  const auto scalar = [&](const YAML::Node& node) {
    if (!node.IsScalar()) throw YAML::Exception(node.Mark(), std::string(flag.name) + " takes a value or a list of values");
    return node.Scalar();
  };
  std::string text;
  if (value.IsSequence()) {
    for (const YAML::Node& item : value) {
      text.append(text.empty() ? "" : ",").append(scalar(item));
      if (text.size() > config_file_bytes_max) throw YAML::Exception(value.Mark(), "the list is longer than 1 MiB");
    }
    return text;
  }
  text = scalar(value);
  if (bool on = false; flag.is_switch && YAML::convert<bool>::decode(value, on)) return on ? "true" : "false";
  if (takes_number(flag)) text = plain_number(text);
  // In a file, Go's durations are nanoseconds.
  const bool is_number = !text.empty() && text.find_first_not_of("0123456789") == std::string::npos;
  return flag.name == "watch-progress-notify-interval" && is_number ? text + "ns" : text;
}

/// Whether the section discovery-config of etcd 3.6 has more than defaults. The depth is limited because aliases can form a cycle.
bool asks_for_discovery(const YAML::Node& map, int depth) {
  if (!map.IsMap() || depth == 0) return false;
  return map.size() > file_settings_max || std::any_of(map.begin(), map.end(), [depth](const auto& entry) {
           const std::string key = absl::AsciiStrToLower(entry.first.Scalar());
           return key.ends_with("token") || key.ends_with("endpoints") ? !has_no_value(entry.second)
                                                                       : asks_for_discovery(entry.second, depth - 1);
         });
}

/// Whether an unknown key may be a misspelt or misplaced demand on TLS. A switch that is off demands nothing.
bool may_demand_protection(const std::string& key, const YAML::Node& value) {
  constexpr std::array words = {"allow", "auth", "ca",  "cert",   "cipher", "client", "cn",    "crl",   "enable",
                                "file",  "host", "key", "requir", "ssl",    "tls",    "trust", "verif", "version"};
  if (bool on = false; YAML::convert<bool>::decode(value, on)) return on;
  return !value.IsScalar() || key.contains("transport") ||
         std::ranges::any_of(words, [&](const char* word) { return key.contains(word); });
}

/// yaml-cpp accepts an open quote and a last line without a colon, and valid YAML can hide a line in a value or in a second
/// document. So the reader compares the parser's result with the text: each line that looks like a setting must have been read as
/// one.
class EtcdFileReader {
 public:
  EtcdFileReader(std::string path, const std::string& text)
      : path_(std::move(path)), text_(absl::StripTrailingAsciiWhitespace(text)) {
    for (const auto line : absl::StrSplit(text_, '\n')) lines_.push_back(absl::AsciiStrToLower(absl::StripAsciiWhitespace(line)));
  }

  /// Throws YAML::Exception.
  FileSettings read() && {
    const std::vector<int> expected = lines_with_settings();
    if (const YAML::Node root = YAML::Load(text_ + "\n"); !root.IsNull()) add_section(root, {});
    check_last_quote();
    for (const UnknownKey& unknown : unknown_keys_) check_unknown_key(unknown);
    for (const int line : expected) {
      if (!lines_read_.contains(line))
        reject_yaml_line(line,
                         "this setting would be ignored; check its indentation, and look above it for a misspelt section, an open "
                         "quote or '---'");
    }
    return std::move(settings_);
  }

 private:
  struct UnknownKey {
    std::string section;
    std::string key;
    YAML::Node value;
    int line = 0;
  };

  [[nodiscard]] bool is_set(const std::string& name) const {
    return std::ranges::find(settings_, name, &FileSettings::value_type::first) != settings_.end();
  }

  /// etcd ignores every unknown key. This rejects those whose loss could admit strangers or found a cluster of one.
  void check_unknown_key(const UnknownKey& unknown) const {
    const auto& [section, key, value, line] = unknown;
    const std::string name = absl::AsciiStrToLower(key);
    // Old files have the obsolete ca-file beside its successor.
    if (name == "ca-file" && is_set(flag_of_key(section, "trusted-ca-file"))) return;
    if (is_security_section(section) && may_demand_protection(name, value))
      reject_yaml_line(line, section + " has no setting '" + key + "'; " +
                                 (name == "ca-file" ? "rename it to trusted-ca-file" : "correct or remove it"));
    const bool is_anchor = std::ranges::any_of(sections_, [&](const YAML::Node& read) { return read.is(unknown.value); });
    const bool is_of_tls = is_key_of_any_section(name) || name.contains("transport") || name.contains("security");
    if (is_of_tls && !is_anchor && may_demand_protection(name, value))
      reject_yaml_line(line,
                       "unknown setting '" + key + "'; TLS is set below client-transport-security and peer-transport-security");
    if (name == "discovery-config" && asks_for_discovery(value, 2) && !is_set("initial-cluster"))
      reject_yaml_line(line, key + ": not supported: " + std::string(find_etcd_flag("discovery")->reason));
  }

  [[nodiscard]] std::vector<int> lines_with_settings() const {
    std::vector<int> found;
    for (int number = 0; number < std::ssize(lines_); ++number) {
      const std::string& line = lines_[static_cast<std::size_t>(number)];
      const std::size_t begin = line.starts_with('"') || line.starts_with('\'') ? 1 : 0;
      const std::size_t end = line.find_first_not_of(key_characters, begin);
      const std::size_t sign = line.find_first_not_of("\"' \t", end);
      const std::string key = line.substr(begin, end - begin);
      if (sign == std::string::npos || !is_key_of_any_section(key)) continue;
      // A list that is continued here may have "proxy=URL" or "metrics:80", so a single word proves nothing.
      const bool is_whole = line[sign] == ':' && (begin == 1 ? sign > end : line.find_first_not_of(" \t", sign + 1) != sign + 1);
      if (is_whole) found.push_back(number);
      if (!is_whole && begin == 0 && key.contains('-')) reject_yaml_line(number, expected_yaml_line);
    }
    return found;
  }

  /// The parser notices an open quote only if the text does not end in a line break. The quote then belongs to the last key.
  void check_last_quote() const {
    try {
      YAML::Load(text_);
    } catch (const YAML::ParserException& error) {
      if (error.msg != YAML::ErrorMsg::EOF_IN_SCALAR || lines_read_.empty()) throw;
      reject_yaml_line(*lines_read_.rbegin(), "the value has a quote that is never closed");
    }
  }

  void add_section(const YAML::Node& map, const std::string& section) {
    if (!map.IsMap()) throw YAML::Exception(map.Mark(), expected_yaml_line);
    for (const auto& entry : map) {
      const std::string key = absl::AsciiStrToLower(entry.first.Scalar());  // as Go matches the names of fields
      const int line = std::clamp(entry.first.Mark().line, 0, static_cast<int>(lines_.size()) - 1);
      lines_read_.insert(line);
      if (++entries_ > file_settings_max) reject_yaml_line(line, "the file has more than 500 settings");
      // Ignoring it could leave out a demand for certificates.
      if (key == "<<") reject_yaml_line(line, "merge keys are not supported; write the settings out");
      const std::string& written = lines_[static_cast<std::size_t>(line)];
      const bool is_remark = key.find_first_of("$/#") == 0;  // as "$schema" and "//" in JSON
      const bool is_name = is_remark || (!key.empty() && key.find_first_not_of(key_characters) == std::string::npos);
      if (!is_name || (entry.second.IsNull() && written.find(':') >= written.find('#'))) reject_yaml_line(line, expected_yaml_line);
      if (has_no_value(entry.second)) continue;
      if (section.empty() && is_yaml_section(key)) {
        sections_.push_back(entry.second);
        add_section(entry.second, key);
      } else {
        add_setting(section, entry.first.Scalar(), entry.second, line);
      }
    }
  }

  void add_setting(const std::string& section, const std::string& key, const YAML::Node& node, int line) {
    const std::string name = flag_of_key(section, absl::AsciiStrToLower(key));
    EtcdValue value{"", path_ + ":" + std::to_string(line + 1) + ": " + key};
    if (is_file_setting(name)) {
      const EtcdFlag* const flag = find_etcd_flag(name);
      value.text = flag_text_of(node, flag != nullptr ? *flag : EtcdFlag{.name = name});
      if (value.text.empty()) return;
      if (is_security_section(section) || find_etcd_flag(name) == nullptr) of_security_.insert(name);
      const auto earlier = std::ranges::find(settings_, name, &FileSettings::value_type::first);
      if (earlier != settings_.end() && earlier->second.text != value.text && of_security_.contains(name))
        reject_yaml_line(line, key + " contradicts " + earlier->second.origin + "; remove one of them");
    } else {
      unknown_keys_.push_back({section, key, node, line});
    }
    settings_.emplace_back(name, std::move(value));
  }

  std::string path_;
  std::string text_;
  std::vector<std::string> lines_;  // trimmed, in lower case
  std::set<int> lines_read_;
  std::set<std::string> of_security_;
  std::vector<YAML::Node> sections_;
  std::vector<UnknownKey> unknown_keys_;
  std::size_t entries_ = 0;
  FileSettings settings_;
};

}  // namespace

Result<FileSettings> read_etcd_config_file(const std::string& path) {
  const auto file = posix::read_file(path, config_file_bytes_max + 1);
  if (file.error != 0) return fail(Errc::invalid_argument, "--config-file: cannot read " + path + ": " + file.reason());
  if (file.bytes.size() > config_file_bytes_max)
    return fail(Errc::invalid_argument, "--config-file: " + path + " is larger than 1 MiB");
  const auto decoded = decode_text(file.bytes, path);
  if (!decoded) return fail(Errc::invalid_argument, decoded.error().context);
  FileSettings settings;
  try {
    settings = EtcdFileReader(path, *decoded).read();
  } catch (const YAML::ParserException& error) {
    return fail(Errc::invalid_argument, path + ":" + std::to_string(error.mark.line + 1) + ": invalid YAML (" + error.msg +
                                            "); indent with plain spaces, not tabs, and put one after each colon");
  } catch (const YAML::Exception& error) {
    return fail(Errc::invalid_argument, path + ":" + std::to_string(error.mark.line + 1) + ": " + error.msg);
  }
  // A file that was not rendered would start an empty cluster in another directory.
  if (settings.empty()) return fail(Errc::invalid_argument, "--config-file: " + path + " has no settings");
  return settings;
}

}  // namespace conclave::options
