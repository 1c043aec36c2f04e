#pragma once

#include <cstdint>
#include <string>

#include "conclave/app/conclaved.hpp"
#include "conclave/transport/transport.hpp"

namespace conclave::app {

/// The status of a member that serves clients and handles SIGHUP.
inline constexpr const char* running_status = "running";

/// Reloads the TLS files on SIGHUP, and reports the outcome in the unit's status: "running; reload N succeeded: ..." or "running;
/// reload N failed: ...". deploy/systemd/reload-hook.sh waits for that text to change, and parses it.
class Reloader {
 public:
  /// `options` and `log` outlive the reloader.
  Reloader(const Options& options, ParseAgain parse_again, LogSink& log)
      : options_(options), parse_again_(std::move(parse_again)), log_(log) {}

  /// On the thread of the transport's loop.
  void reload(transport::Transport& transport);

 private:
  void report(const Result<bool>& changed);
  [[nodiscard]] Result<void> check_settings() const;

  const Options& options_;
  ParseAgain parse_again_;
  LogSink& log_;
  std::uint64_t reloads_ = 0;
};

}  // namespace conclave::app
