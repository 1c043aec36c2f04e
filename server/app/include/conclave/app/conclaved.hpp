#pragma once

#include <functional>
#include <string>

#include "conclave/app/option_types.hpp"
#include "conclave/base/log_sink.hpp"

namespace conclave::app {

inline constexpr int exit_ok = 0;
inline constexpr int exit_failed = 1;
/// No exit code: the program is to be executed again, since a database that has failed cannot be closed.
inline constexpr int exit_to_restart = -1;

/// Parses the same arguments and variables again, with the present contents of the --config file.
using ParseAgain = std::function<Parsed()>;

/// Runs a member until it is told to stop or cannot go on, and gives the exit code. Prints one line to standard output when clients
/// can connect. SIGTERM and SIGINT end it in order (a leader hands over first), a second one at once; SIGHUP reads the certificates
/// again. `log` is thread-safe.
[[nodiscard]] int run(const Options& options, const std::string& version, const ParseAgain& parse_again, LogSink& log);

}  // namespace conclave::app
