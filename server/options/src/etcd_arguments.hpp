#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "conclave/base/result.hpp"

/// Reads a command line and an environment as etcd does. An environment is a list of NAME=VALUE.
namespace conclave::options {

struct EtcdValue {
  std::string text;    ///< never empty; a valid switch is "true" or "false"
  std::string origin;  ///< the flag or variable as it was written, for messages
};

struct EtcdArguments {
  std::map<std::string, EtcdValue, std::less<>> etcd;  ///< by EtcdFlag::name
  std::map<std::string, std::string> own;              ///< conclaved's options that etcd does not have
  std::vector<std::string> warnings;
  std::string text_flag;  ///< "--help" or "--version" if one was given; nothing else is read then
};

[[nodiscard]] bool has_as_etcd(std::span<const std::string> arguments);

/// Flags have one or two dashes, a switch takes a value only after "=", and the last of repeated flags wins. As in etcd, it is an
/// error to set an option both by flag and by variable, and an empty value counts as none.
[[nodiscard]] Result<EtcdArguments> read_etcd_arguments(std::span<const std::string> arguments,
                                                        std::span<const std::string> environment);

/// For a start without --as-etcd: an error text for the first argument that only etcd knows, with its counterpart.
[[nodiscard]] std::optional<std::string> explain_etcd_flag(std::span<const std::string> arguments);
/// For a start without --as-etcd: a warning for each variable that configures etcd's server.
[[nodiscard]] std::vector<std::string> unused_etcd_variables(std::span<const std::string> environment);

}  // namespace conclave::options
