#pragma once

#include <string>
#include <utility>
#include <vector>

#include "etcd_arguments.hpp"

namespace conclave::options {

/// Reads etcd's YAML or JSON file, and gives its settings in order, with the names and values that the flags would have.
/// A setting without a value is left out, and one that etcd does not have comes with an empty text.
/// Errors: invalid_argument, with the file and the line.
[[nodiscard]] Result<std::vector<std::pair<std::string, EtcdValue>>> read_etcd_config_file(const std::string& path);

}  // namespace conclave::options
