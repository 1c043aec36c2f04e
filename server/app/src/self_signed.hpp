#pragma once

#include "conclave/app/option_types.hpp"

namespace conclave::app {

/// For etcd's --auto-tls and --peer-auto-tls: writes a key and a certificate for `paths.self_signed_for`, unless that is empty or
/// both files exist. They lie below `data_dir`, which is created if it is missing. Errors: io_error.
[[nodiscard]] Result<void> make_self_signed(const TlsPaths& paths, const std::string& data_dir);

}  // namespace conclave::app
