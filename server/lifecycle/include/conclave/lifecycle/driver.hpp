#pragma once

#include <memory>
#include <optional>
#include <string>
#include "conclave/base/log_sink.hpp"
#include "conclave/http/options.hpp"
#include "conclave/lifecycle/settings.hpp"
#include "conclave/lifecycle_core/actions.hpp"
#include "conclave/transport/transport.hpp"

/// Runs a Lifecycle on the real disk, network and clock.
namespace conclave::lifecycle {

/// An open data directory, and after start() its engine and its ports. Destroying it closes them.
class RunningMember {
 public:
  virtual ~RunningMember() = default;
  [[nodiscard]] virtual const Identity& identity() const = 0;
  /// Only before start().
  [[nodiscard]] virtual action::Load::Contents contents() const = 0;
  /// Opens the ports and makes the engine. The functions below require it. `known_commit` as in raft::Recovered.
  [[nodiscard]] virtual Result<void> start(Index known_commit) = 0;
  /// Only on the loop thread, or while the loop does not run.
  [[nodiscard]] virtual const engine::Engine& engine() const = 0;
  [[nodiscard]] virtual transport::Transport& transport() = 0;
  [[nodiscard]] virtual bool is_http_at_limit() const = 0;
  /// Runs the loop until the member ends. The result has no view.
  [[nodiscard]] virtual action::Stop::Outcome run() = 0;
  /// Ends the loop soon. On the loop thread.
  virtual void leave(const Error& why) = 0;
};

/// What the driver needs of the program around it.
class Program {
 public:
  virtual ~Program() = default;
  /// Creates the directory if it is empty, with `bootstrap` and with the incarnation of `self` unless that is zero.
  [[nodiscard]] virtual Result<std::unique_ptr<RunningMember>> open(const Identity& self, const raft::Membership& bootstrap) = 0;
  /// A member's loop has ended, and the process goes on.
  virtual void start_again() = 0;
  /// `may_last`: the service manager must not wait for more.
  virtual void show_waiting(const std::string& reason, bool may_last) = 0;
  /// Nothing: the member has no HTTP port.
  [[nodiscard]] virtual std::optional<http::Options> http_port() const = 0;
  /// Thread-safe.
  [[nodiscard]] virtual bool is_password_of(const std::string& verifier, const std::string& password) const = 0;
};

/// Blocks for the member's whole life. `log` is thread-safe.
[[nodiscard]] action::Exit run_member(const Options& options, Program& program, LogSink& log);

/// conclaved --doctor: the diagnosis of a stopped member as JSON, or where it runs.
[[nodiscard]] Result<std::string> diagnose_stopped_member(const Options& options, LogSink& log);

}  // namespace conclave::lifecycle
