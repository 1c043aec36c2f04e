#pragma once

#include <functional>
#include <optional>
#include <string>

#include "aws_ini.hpp"
#include "conclave/base/result.hpp"

namespace conclave::location {

/// The value of an environment variable. Unset and empty are the same.
using Environment = std::function<std::string(const std::string& name)>;
[[nodiscard]] std::string process_environment(const std::string& name);

/// The content of a small file. Errors: key_not_found, io_error.
[[nodiscard]] Result<std::string> read_settings_file(const std::string& path);

/// One profile of the two shared files.
struct AwsProfile {
  std::string name;
  IniSection in_credentials_file;
  IniSection in_config_file;

  /// The credentials file takes precedence. Empty: not set.
  [[nodiscard]] std::string get(const std::string& setting) const;
  bool operator==(const AwsProfile&) const = default;
};
using AwsProfiles = std::map<std::string, AwsProfile>;

/// AWS's environment variables and shared files at one moment.
class AwsConfig {
 public:
  /// A missing file counts as empty. Errors: a file is malformed, a variable names a file that cannot be read, or the region is not
  /// a valid name.
  [[nodiscard]] static Result<AwsConfig> read(Environment environment);

  [[nodiscard]] std::string variable(const std::string& name) const { return environment_(name); }
  /// The selected profile; without settings if neither file has it.
  [[nodiscard]] const AwsProfile& profile() const { return profile_; }
  [[nodiscard]] const AwsProfiles& profiles() const { return profiles_; }
  /// The paths of both files, with the cause where one could not be read. For error messages.
  [[nodiscard]] const std::string& files() const { return files_; }
  [[nodiscard]] const std::string& region() const { return region_; }
  /// Empty: the system's certificates.
  [[nodiscard]] std::string ca_bundle() const;
  /// The URL configured for `service` ("s3" or "sts"); empty: none.
  [[nodiscard]] Result<std::string> endpoint(const std::string& service) const;

 private:
  [[nodiscard]] Result<IniFile> read_file(const std::string& variable_name, const std::string& default_path);
  [[nodiscard]] std::string variable_or_setting(const std::string& name, const std::string& setting) const;
  [[nodiscard]] std::string expand_home(const std::string& path) const;

  Environment environment_;
  AwsProfiles profiles_;
  AwsProfile profile_;
  IniFile services_;
  std::string files_;
  std::string region_;
};

/// "s3.eu-west-1.amazonaws.com"
[[nodiscard]] std::string aws_host(const std::string& service, const std::string& region);
/// `url` without trailing slashes. invalid_argument, which names `source`: it is not http(s)://HOST[:PORT][/PATH].
[[nodiscard]] Result<std::string> checked_endpoint(const std::string& url, const std::string& source);

}  // namespace conclave::location
