#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "conclave/base/result.hpp"

namespace conclave::discovery {

/// The files that take effect only when a daemon starts: its settings, and the TLS files that systemd copies for it. A reload
/// cannot apply a change of these, so it must not report success after one.
class StartupFiles {
 public:
  struct Paths {
    std::string environment_file{};       ///< may be empty
    std::filesystem::path credentials{};  ///< systemd's copies, in a directory named like the unit; may be empty
    std::filesystem::path tls = "/etc/conclave/tls";
  };

  /// Remembers the settings that apply to the verb `role`.
  StartupFiles(std::string role, Paths paths);
  /// With the credentials of this process.
  [[nodiscard]] static StartupFiles of_process(std::string role, std::string environment_file);

  /// The error names the first file that has changed.
  [[nodiscard]] Result<void> check_unchanged() const;

 private:
  [[nodiscard]] std::vector<std::string> read_settings() const;
  /// Empty if all copies are current.
  [[nodiscard]] std::filesystem::path changed_tls_file() const;

  std::string role_;
  Paths paths_;
  std::vector<std::string> settings_;
};

}  // namespace conclave::discovery
