#include "etcd_config_file.hpp"

#include <yaml-cpp/yaml.h>

#include <cerrno>
#include <fstream>
#include <system_error>

#include "etcd_flags.hpp"

namespace conclave::options {
namespace {

using FileSettings = std::vector<std::pair<std::string, EtcdValue>>;

constexpr std::size_t config_file_bytes_max = std::size_t{1} << 20U;

std::string flag_of_key(const std::string& section, const std::string& key) {
  if (section.empty()) return key;
  if (section == "socket-options") return "socket-" + key;
  const bool of_peers = section == "peer-transport-security";
  if (key.starts_with("allowed-")) return (of_peers ? "peer-cert-" : "client-cert-") + key;
  if (key == "crl-file" && !of_peers) return "client-crl-file";
  return of_peers ? "peer-" + key : key;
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
  // In a file, Go's durations are nanoseconds.
  const bool is_number = !text.empty() && text.find_first_not_of("0123456789") == std::string::npos;
  return flag.name == "watch-progress-notify-interval" && is_number ? text + "ns" : text;
}

void add_file_settings(const YAML::Node& map, const std::string& section, const std::string& path, FileSettings& settings) {
  constexpr std::size_t settings_max = 500;
  if (!map.IsMap()) throw YAML::Exception(map.Mark(), "expected lines of the form 'name: value'");
  for (const auto& entry : map) {
    const std::string& key = entry.first.Scalar();
    if (settings.size() == settings_max) throw YAML::Exception(entry.first.Mark(), "the file has more than 500 settings");
    // Ignoring it could leave out a demand for certificates.
    if (key == "<<") throw YAML::Exception(entry.first.Mark(), "merge keys are not supported; write the settings out");
    if (entry.second.IsNull()) continue;
    if (section.empty() && (key == "client-transport-security" || key == "peer-transport-security" || key == "socket-options")) {
      add_file_settings(entry.second, key, path, settings);
      continue;
    }
    const std::string name = flag_of_key(section, key);
    const EtcdFlag* const flag = find_etcd_flag(name);
    const EtcdFlag unlisted{.name = name};
    const bool is_read = flag != nullptr || name == "client-cert-allowed-cn";
    const std::string line = ":" + std::to_string(entry.first.Mark().line + 1) + ": ";
    settings.emplace_back(
        name, EtcdValue{is_read ? flag_text_of(entry.second, flag != nullptr ? *flag : unlisted) : "", (path + line).append(key)});
  }
}

}  // namespace

Result<FileSettings> read_etcd_config_file(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::string text(config_file_bytes_max + 1, '\0');
  text.resize(static_cast<std::size_t>(file.read(text.data(), std::ssize(text)).gcount()));
  if (!file.is_open() || file.bad())
    return fail(Errc::invalid_argument, "--config-file: cannot read " + path + ": " + std::generic_category().message(errno));
  if (text.size() > config_file_bytes_max) return fail(Errc::invalid_argument, "--config-file: " + path + " is larger than 1 MiB");
  FileSettings settings;
  try {
    if (const YAML::Node root = YAML::Load(text); !root.IsNull()) add_file_settings(root, {}, path, settings);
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
