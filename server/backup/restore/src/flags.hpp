#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "conclave/command_line/parse.hpp"
#include "conclave/program/connection.hpp"
#include "conclave/restore/new_cluster.hpp"

namespace conclave::restore {

inline constexpr const char* program_name = "conclave-restore";

/// The options of conclave-restore. An empty string means that the option was not given, because empty values are rejected.
struct Flags {
  std::string config;
  bool starts_with_config = false;  ///< all that describes the new member came from `config`
  std::string configured_backup;    ///< the backup-to in `config`

  std::string from, endpoint, key_file, to_time;
  std::optional<std::uint64_t> to_revision;
  std::vector<std::string> skip;
  bool allow_unencrypted = false;

  std::string to, data_dir, token, members, name;
  std::vector<std::string> only;
  std::uint64_t margin = 0;
  std::string quota;

  std::optional<std::string> prefix;
  bool apply = false, skip_changed = false, with_leases = false;
  program::ConnectionFlags connection;

  [[nodiscard]] bool writes_directories() const { return !to.empty() || !data_dir.empty(); }
  /// Only after check_flags() has succeeded.
  [[nodiscard]] std::optional<TlsOptions> tls() const;
};

struct CommandLine {
  CommandLine();
  CommandLine(const CommandLine&) = delete;
  CommandLine& operator=(const CommandLine&) = delete;

  CLI::App app;
  Flags flags;
};

/// Checks what can be checked before the backup is read, which may take long. Errors: invalid_argument.
[[nodiscard]] Result<void> check_flags(const Flags& flags);

}  // namespace conclave::restore
