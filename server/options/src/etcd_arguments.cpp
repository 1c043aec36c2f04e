#include "etcd_arguments.hpp"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <array>

#include "conclave/command_line/settings.hpp"
#include "etcd_config_file.hpp"
#include "etcd_flags.hpp"
#include "option_table.hpp"

namespace conclave::options {
namespace {

constexpr std::string_view etcd_prefix = "ETCD_";

struct GoFlag {
  std::string name;
  std::optional<std::string> value;  ///< after "="
};

std::optional<GoFlag> split_go_flag(std::string_view word) {
  if (!word.starts_with('-')) return std::nullopt;
  word.remove_prefix(word.starts_with("--") ? 2 : 1);
  const std::size_t equals = word.find('=');
  if (equals == std::string_view::npos) return GoFlag{std::string(word), std::nullopt};
  return GoFlag{std::string(word.substr(0, equals)), std::string(word.substr(equals + 1))};
}

/// The spellings of Go's strconv.ParseBool become "true" and "false"; anything else stays.
std::string switch_text(std::string text) {
  constexpr std::array<std::string_view, 5> on = {"1", "t", "T", "TRUE", "True"};
  constexpr std::array<std::string_view, 5> off = {"0", "f", "F", "FALSE", "False"};
  if (std::ranges::find(on, text) != on.end()) return "true";
  if (std::ranges::find(off, text) != off.end()) return "false";
  return text;
}

const OptionSpec* find_own_option(const std::string& name) {
  const auto found = std::ranges::find(option_table(), name, &OptionSpec::name);
  return found == option_table().end() ? nullptr : &*found;
}

struct EtcdVariable {
  std::string name;
  std::string value;
  const EtcdFlag* flag = nullptr;  ///< null: etcd does not know it
};

std::vector<EtcdVariable> etcd_variables(std::span<const std::string> environment) {
  std::vector<EtcdVariable> variables;
  for (const std::string& entry : environment) {
    const std::size_t equals = entry.find('=');
    if (!entry.starts_with(etcd_prefix) || equals == std::string::npos || equals + 1 == entry.size()) continue;
    EtcdVariable variable{entry.substr(0, equals), entry.substr(equals + 1)};
    std::string flag = absl::AsciiStrToLower(variable.name.substr(etcd_prefix.size()));
    std::ranges::replace(flag, '_', '-');
    if (command_line::variable_name(std::string(etcd_prefix), flag) == variable.name) variable.flag = find_etcd_flag(flag);
    variables.push_back(std::move(variable));
  }
  return variables;
}

Result<void> keep_etcd_value(EtcdArguments& read, const EtcdFlag& flag, EtcdValue value) {
  if (flag.is_switch) value.text = switch_text(std::move(value.text));
  // etcd takes any value for the options that it ignores itself.
  if (flag.is_switch && flag.treatment != EtcdFlag::Treatment::ignored && value.text != "true" && value.text != "false")
    return fail(Errc::invalid_argument, value.origin + ": '" + value.text + "' is invalid; expected true or false");
  read.etcd.erase(std::string(flag.name));
  if (!value.text.empty()) read.etcd.emplace(flag.name, std::move(value));
  return {};
}

Result<void> read_etcd_variables(EtcdArguments& read, std::span<const std::string> environment) {
  for (const EtcdVariable& variable : etcd_variables(environment)) {
    if (variable.flag == nullptr) {
      read.warnings.push_back(variable.name + " is ignored: etcd has no such option");
    } else if (const auto given = read.etcd.find(variable.flag->name); given != read.etcd.end()) {
      return fail(Errc::invalid_argument, variable.name + " conflicts with " + given->second.origin + "; remove one of them");
    } else if (auto kept = keep_etcd_value(read, *variable.flag, {variable.value, variable.name}); !kept) {
      return kept;
    }
  }
  return {};
}

/// As in etcd, the file takes the place of the flags and variables.
Result<void> apply_config_file(EtcdArguments& read) {
  const auto file = read.etcd.extract("config-file");
  if (file.empty()) return {};
  std::erase_if(read.etcd, [&](const auto& given) {
    // Dropping these would admit those whom the operator has shut out.
    if (given.first.ends_with("-crl-file") || given.first.find("-allowed-") != std::string::npos) return false;
    read.warnings.push_back(given.second.origin + " is ignored: as with etcd, the file of " + file.mapped().origin +
                            " takes its place");
    return true;
  });
  auto settings = read_etcd_config_file(file.mapped().text);
  if (!settings) return fail(settings.error());
  for (auto& [name, value] : *settings) {
    if (const EtcdFlag* const flag = find_etcd_flag(name)) {
      if (const auto earlier = read.etcd.find(flag->name); earlier != read.etcd.end() && earlier->second.text != value.text)
        read.warnings.push_back(earlier->second.origin + " is ignored: " + value.origin + " takes its place");
      if (auto kept = keep_etcd_value(read, *flag, std::move(value)); !kept) return kept;
    } else if (!value.text.empty()) {
      read.own[name] = value.text;  // etcd has it only in the file
    } else if (name == "discovery-config") {
      read.warnings.push_back(value.origin + " is ignored: conclave does not use etcd's discovery");
    } else {
      read.warnings.push_back(value.origin + " is ignored: etcd has no such option");
    }
  }
  return {};
}

/// Reads the first flag of `words`, and removes it with its value.
Result<void> read_go_flag(EtcdArguments& read, std::span<const std::string>& words) {
  const std::string& word = words.front();
  words = words.subspan(1);
  auto flag = split_go_flag(word);
  if (!flag) return fail(Errc::invalid_argument, "unexpected argument '" + word + "'; a switch takes its value after '='");
  if (flag->name == "as-etcd" && !flag->value) return {};
  if (flag->name == "help" || flag->name == "h" || flag->name == "version") {
    read.text_flag = flag->name == "version" ? "--version" : "--help";
    return {};
  }
  const std::string written = "--" + flag->name;
  if (flag->name == "config")
    return fail(Errc::invalid_argument, "--config cannot be combined with --as-etcd; use flags, or --config-file");
  const EtcdFlag* const etcd = find_etcd_flag(flag->name);
  const OptionSpec* const own = etcd == nullptr ? find_own_option(flag->name) : nullptr;
  if (etcd == nullptr && own == nullptr)
    return fail(Errc::invalid_argument, "unknown option '" + written + "': neither etcd 3.4 to 3.6 nor conclaved has it");
  const bool is_switch = etcd != nullptr ? etcd->is_switch : own->value_name.empty();
  if (!flag->value && !is_switch) {
    if (words.empty()) return fail(Errc::invalid_argument, written + " requires a value");
    flag->value = words.front();
    words = words.subspan(1);
  }
  const std::string value = flag->value.value_or("true");
  if (etcd != nullptr) return keep_etcd_value(read, *etcd, {value, written});
  read.own[flag->name] = is_switch ? switch_text(value) : value;
  return {};
}

}  // namespace

bool has_as_etcd(std::span<const std::string> arguments) {
  return std::ranges::any_of(arguments, [](const std::string& word) { return word == "--as-etcd" || word == "-as-etcd"; });
}

Result<EtcdArguments> read_etcd_arguments(std::span<const std::string> arguments, std::span<const std::string> environment) {
  EtcdArguments read;
  while (!arguments.empty()) {
    if (auto one = read_go_flag(read, arguments); !one) return fail(one.error());
    if (!read.text_flag.empty()) return read;
  }
  if (auto variables = read_etcd_variables(read, environment); !variables) return fail(variables.error());
  if (auto file = apply_config_file(read); !file) return fail(file.error());
  return read;
}

std::optional<std::string> explain_etcd_flag(std::span<const std::string> arguments) {
  for (const std::string& word : arguments) {
    const auto flag = split_go_flag(word);
    const EtcdFlag* const etcd = flag ? find_etcd_flag(flag->name) : nullptr;
    if (etcd == nullptr || (word.starts_with("--") && find_own_option(flag->name) != nullptr)) continue;
    if (flag->name == "v") continue;  // more likely meant as --version than as a flag of etcd 0.4
    const std::string text = word.substr(0, word.find('=')) + " is an option of etcd";
    if (!etcd->counterpart.empty())
      return text + "; use --" + std::string(etcd->counterpart) + ", or add --as-etcd to take etcd's options";
    return text + " without a counterpart: " + std::string(etcd->reason);
  }
  return std::nullopt;
}

std::vector<std::string> unused_etcd_variables(std::span<const std::string> environment) {
  std::vector<std::string> warnings;
  for (const EtcdVariable& variable : etcd_variables(environment))
    if (variable.flag != nullptr)
      warnings.push_back(variable.name + " is ignored: conclaved reads etcd's variables only with --as-etcd");
  return warnings;
}

}  // namespace conclave::options
