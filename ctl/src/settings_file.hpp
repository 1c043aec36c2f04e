#pragma once

#include <string>
#include <utility>
#include <vector>

#include "conclave/client.hpp"

/// What a cluster is to be, as a TOML file says it.
namespace conclave::ctl {

/// What is not named has its default. invalid_argument names the file, and the key or line that is wrong.
[[nodiscard]] Result<ClusterSettings> read_settings_file(const std::string& path);

/// Every key with its value as in a file; one that is left to each member is empty.
[[nodiscard]] std::vector<std::pair<std::string, std::string>> settings_lines(const ClusterSettings& settings);

}  // namespace conclave::ctl
