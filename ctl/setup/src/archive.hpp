#pragma once

#include "conclave/setup/setup.hpp"

/// The programs of the archive, which its script deploy/archive/installer.sh installs and removes.
namespace conclave::setup {

/// Whether this program lies in an unpacked archive. False for the installed copy.
[[nodiscard]] bool runs_from_archive();
[[nodiscard]] Result<Report> install_archive(const Arguments& arguments);
/// Fails if the archive is installed without this unit, as it is where the operating system has a unit of the same name.
[[nodiscard]] Result<void> check_archive_unit(const std::string& unit);

}  // namespace conclave::setup
