#include "aws_config.hpp"

#include <absl/strings/ascii.h>
#include <pwd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <system_error>

#include "aws_responses.hpp"
#include "conclave/base/text.hpp"
#include "conclave/posix/read_file.hpp"
#include "limits.hpp"
#include "url.hpp"

namespace conclave::location {
namespace {

std::string value_in(const IniSection& section, const std::string& name) {
  const auto found = section.find(name);
  return found == section.end() ? "" : found->second;
}

/// A system service often has no HOME.
std::string home_of_user() {
  ::passwd entry{};
  ::passwd* found = nullptr;
  std::array<char, 4096> buffer{};
  ::getpwuid_r(::geteuid(), &entry, buffer.data(), buffer.size(), &found);
  return found == nullptr ? "" : found->pw_dir;
}

/// The region becomes part of a host name and of the Authorization header.
bool is_region_name(const std::string& region) { return region.size() < 64 && is_alphanumeric_or(region, "-_."); }

}  // namespace

std::string process_environment(const std::string& name) {
  const char* const value = std::getenv(name.c_str());
  return value == nullptr ? "" : value;
}

Result<std::string> read_settings_file(const std::string& path) {
  const auto failed = [&](int code) {
    return fail(code == ENOENT ? Errc::key_not_found : Errc::io_error, path + ": " + std::generic_category().message(code));
  };
  auto file = posix::read_file(path, settings_bytes_max + 1);
  if (file.error != 0) return failed(file.error);
  if (file.bytes.size() > settings_bytes_max) return failed(EFBIG);
  return std::move(file.bytes);
}

std::string AwsProfile::get(const std::string& setting) const {
  return value_in(in_credentials_file.contains(setting) ? in_credentials_file : in_config_file, setting);
}

std::string AwsConfig::expand_home(const std::string& path) const {
  if (!path.starts_with("~/")) return path;
  const std::string home = variable("HOME");
  return (home.empty() ? home_of_user() : home) + path.substr(1);
}

Result<IniFile> AwsConfig::read_file(const std::string& variable_name, const std::string& default_path) {
  const std::string chosen = variable(variable_name);
  const std::string path = expand_home(chosen.empty() ? default_path : chosen);
  const auto text = read_settings_file(path);
  files_ += (files_.empty() ? "" : ", ") + (text ? path : text.error().context);
  if (text) return parse_ini(*text, path);
  // A sandboxed service cannot look into its home directory, which must not keep it from using the variables.
  if (chosen.empty() || text.error().code == Errc::key_not_found) return IniFile();
  return fail(Errc::io_error, "cannot read " + variable_name + ": " + text.error().context);
}

Result<AwsConfig> AwsConfig::read(Environment environment) {
  AwsConfig config;
  config.environment_ = std::move(environment);
  const auto credentials_file = config.read_file("AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials");
  if (!credentials_file) return fail(credentials_file.error());
  const auto config_file = config.read_file("AWS_CONFIG_FILE", "~/.aws/config");
  if (!config_file) return fail(config_file.error());

  for (const auto& [name, section] : *credentials_file) config.profiles_[name].in_credentials_file = section;
  // "default" sorts before "profile default", so the latter wins where a file has both.
  for (const auto& [title, section] : *config_file) {
    const auto words = title == "default" ? std::vector<std::string>{"profile", title} : split_words(title);
    if (!words || words->size() != 2) continue;
    if (words->front() == "services") config.services_[words->back()] = section;
    if (words->front() != "profile") continue;
    for (const auto& [setting, value] : section) config.profiles_[words->back()].in_config_file[setting] = value;
  }
  for (auto& [name, profile] : config.profiles_) profile.name = name;

  std::string name = config.variable("AWS_PROFILE");
  if (name.empty()) name = config.variable("AWS_DEFAULT_PROFILE");
  if (name.empty()) name = "default";
  const auto selected = config.profiles_.find(name);
  config.profile_ = selected == config.profiles_.end() ? AwsProfile{name, {}, {}} : selected->second;

  config.region_ = config.variable("AWS_REGION");
  if (config.region_.empty()) config.region_ = config.variable_or_setting("AWS_DEFAULT_REGION", "region");
  if (config.region_.empty()) config.region_ = "us-east-1";
  if (!is_region_name(config.region_))
    return fail(Errc::invalid_argument,
                "'" + printable(config.region_) + "' is not a region; check AWS_REGION and profile " + name);
  return config;
}

std::string AwsConfig::variable_or_setting(const std::string& name, const std::string& setting) const {
  const std::string value = variable(name);
  return value.empty() ? profile_.get(setting) : value;
}

std::string AwsConfig::ca_bundle() const { return expand_home(variable_or_setting("AWS_CA_BUNDLE", "ca_bundle")); }

Result<std::string> AwsConfig::endpoint(const std::string& service) const {
  if (absl::AsciiStrToUpper(variable_or_setting("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "ignore_configured_endpoint_urls")) ==
      "TRUE")
    return "";
  for (const std::string& name : {"AWS_ENDPOINT_URL_" + absl::AsciiStrToUpper(service), std::string("AWS_ENDPOINT_URL")})
    if (const std::string url = variable(name); !url.empty()) return checked_endpoint(url, name);
  if (const std::string name = profile_.get("services"); !name.empty()) {
    const auto section = services_.find(name);
    if (section == services_.end())
      return fail(Errc::invalid_argument, "profile " + profile_.name + " refers to [services " + name + "], which does not exist");
    if (const std::string url = value_in(section->second, service + ".endpoint_url"); !url.empty())
      return checked_endpoint(url, "endpoint_url in [services " + name + "]");
  }
  const std::string url = profile_.get("endpoint_url");
  return url.empty() ? url : checked_endpoint(url, "endpoint_url of profile " + profile_.name);
}

std::string aws_host(const std::string& service, const std::string& region) {
  return service + "." + region + (region.starts_with("cn-") ? ".amazonaws.com.cn" : ".amazonaws.com");
}

Result<std::string> checked_endpoint(const std::string& url, const std::string& source) {
  if (host_of_url(url) && url.find_first_of("?#") == std::string::npos) return url.substr(0, url.find_last_not_of('/') + 1);
  const bool may_hold_password = url.find('@') != std::string::npos;
  return fail(Errc::invalid_argument,
              source + (may_hold_password ? "" : " '" + printable(url) + "'") + " is not a URL of the form http(s)://HOST[:PORT]");
}

}  // namespace conclave::location
