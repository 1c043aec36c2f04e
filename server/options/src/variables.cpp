#include "variables.hpp"

#include <absl/strings/ascii.h>
#include <absl/strings/str_join.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <utility>

#include "etcd_flags.hpp"
#include "option_table.hpp"

namespace conclave::options {
namespace {

/// These end the program instead of running a member. Left in an environment, one would make every start look like a success.
constexpr std::array<std::string_view, 5> one_time_flags = {"check", "doctor", "formats", "help", "version"};

std::string variable_of(std::string_view flag) { return command_line::variable_name(variable_prefix, std::string(flag)); }

std::vector<std::string> known_variables() {
  std::vector<std::string> names;
  for (const OptionSpec& spec : option_table())
    if (std::ranges::count(one_time_flags, spec.name) == 0) names.push_back(variable_of(spec.name));
  names.push_back(variable_of("config"));
  names.push_back(variable_of("as-etcd"));
  return names;
}

/// For each Service of the namespace the kubelet sets NAME_SERVICE_HOST, NAME_SERVICE_PORT*, NAME_PORT and NAME_PORT_*.
bool is_service_link(const std::string& name, const std::string& value) {
  const auto has = [&](const char* part) { return name.find(part) != std::string::npos; };
  return name.ends_with("_SERVICE_HOST") || has("_SERVICE_PORT") || (has("_PORT_") && has("_TCP")) ||
         (name.ends_with("_PORT") && value.starts_with("tcp://"));
}

std::string why_unused(const std::string& name, const std::string& value, const std::vector<std::string>& known) {
  for (const std::string_view flag : one_time_flags)
    if (name == variable_of(flag)) return "--" + std::string(flag) + " runs no member, and is only taken as a flag";
  if (is_service_link(name, value))
    return "there is no such option; Kubernetes sets this variable for a Service unless the pod has enableServiceLinks: false";
  const std::string upper = absl::AsciiStrToUpper(name);
  const auto nearest =
      std::ranges::min_element(known, {}, [&](const std::string& one) { return command_line::edit_distance(upper, one); });
  return "there is no such option; the nearest name is " + *nearest;
}

/// The spellings that a switch takes as a flag become "true" and "false"; anything else stays.
std::string switch_value(const std::string& text) {
  bool on = false;
  if (!CLI::detail::lexical_cast(text, on)) return text;
  return on ? "true" : "false";
}

/// The flag or variable of etcd that sets this option; null: none does.
const EtcdValue* etcd_setting_of(const EtcdArguments& arguments, const std::string& option) {
  for (const auto& [name, value] : arguments.etcd)
    if (name == option || find_etcd_flag(name)->counterpart == option) return &value;
  return nullptr;
}

}  // namespace

Variables::Variables(std::span<const std::string> environment) {
  const std::vector<std::string> known = known_variables();
  for (const std::string& entry : environment) {
    const std::size_t equals = entry.find('=');
    if (!entry.starts_with(variable_prefix) || equals == std::string::npos) continue;
    const std::string name = entry.substr(0, equals);
    std::string value = entry.substr(equals + 1);
    value.erase(value.find_last_not_of("\r\n") + 1);
    if (value.empty()) continue;
    if (std::ranges::count(known, name) != 0) {
      values_.emplace(name, std::move(value));
    } else {
      warnings_.push_back(name + " is ignored: " + why_unused(name, value, known));
    }
  }
}

std::optional<std::string> Variables::find(const std::string& name) const {
  const auto found = values_.find(name);
  return found == values_.end() ? std::nullopt : std::optional(found->second);
}

Result<bool> Variables::as_etcd() const {
  const std::string name = variable_of("as-etcd");
  const std::string value = switch_value(find(name).value_or("false"));
  if (value == "true" || value == "false") return value == "true";
  return fail(Errc::invalid_argument, name + ": '" + value + "' is invalid; expected true or false");
}

Result<command_line::Settings> Variables::add_to(EtcdArguments& arguments) const {
  if (const std::string name = variable_of("config"); find(name))
    return fail(Errc::invalid_argument, name + " cannot be combined with --as-etcd; use flags or variables");
  command_line::Settings origins;
  for (const OptionSpec& spec : option_table()) {
    const std::string name = variable_of(spec.name);
    const auto value = find(name);
    if (!value || arguments.own.contains(spec.name)) continue;
    if (const EtcdValue* const stronger = etcd_setting_of(arguments, spec.name)) {
      arguments.warnings.push_back(name + " is ignored: " + stronger->origin + " takes precedence");
      continue;
    }
    if (find_etcd_flag(spec.name) != nullptr) {
      return fail(Errc::invalid_argument,
                  name + " cannot be combined with --as-etcd; set " + command_line::variable_name("ETCD_", spec.name));
    }
    arguments.own[spec.name] = spec.value_name.empty() ? switch_value(*value) : *value;
    origins[spec.name] = {{*value}, name};
  }
  return origins;
}

std::string with_origins(const command_line::Settings& origins, const std::string& message) {
  std::vector<std::string> variables;
  command_line::Settings of_file;
  for (const auto& [flag, setting] : origins) {
    if (setting.place != variable_of(flag)) {
      of_file.emplace(flag, setting);
    } else if (command_line::with_place({{flag, setting}}, message) != message) {
      variables.push_back(setting.place);
    }
  }
  return (variables.empty() ? "" : absl::StrJoin(variables, ", ") + ": ") + command_line::with_place(of_file, message);
}

}  // namespace conclave::options
