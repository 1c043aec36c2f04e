#pragma once

#include <string>

#include "conclave/base/result.hpp"
#include "flags.hpp"

/// What conclave-restore takes from the TOML file of a member.
namespace conclave::restore {

inline constexpr const char* packaged_config = "/etc/conclave/conclaved.toml";

/// Fills the options that were not given from the file of --config, if there is one. It refuses a --data-dir above the directory of
/// that file, or without --config above that of `installed`: the member would start empty beside the restored files.
/// Errors: invalid_argument.
[[nodiscard]] Result<void> apply_member_config(Flags& flags, const std::string& installed = packaged_config);

}  // namespace conclave::restore
