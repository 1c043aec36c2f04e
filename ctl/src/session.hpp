#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "conclave/base/duration_text.hpp"
#include "conclave/base/limits.hpp"
#include "conclave/client.hpp"
#include "conclave/program/connection.hpp"

/// What all commands of conclavectl share: the global flags, the client, and the exit codes.
namespace conclave::ctl {

inline constexpr int exit_ok = 0;
inline constexpr int exit_error = 1;      ///< the request failed; standard error says if definite or unknown
inline constexpr int exit_usage = 2;      ///< wrong words on the command line or in the input
inline constexpr int exit_condition = 3;  ///< a condition (--if-..., a guard) did not hold; nothing was done

inline constexpr std::size_t value_bytes_max = limits::request_bytes_max;  ///< the most that any member accepts

enum class Format { simple, json };

struct GlobalFlags : program::ConnectionFlags {
  Format format = Format::simple;
};

/// One run of the program: flags, and a client that is made when it is first needed.
class Session {
 public:
  /// `options` are those that program::client_options() makes of `flags`.
  Session(GlobalFlags flags, ClientOptions options) : flags_(std::move(flags)), options_(std::move(options)) {}

  [[nodiscard]] const GlobalFlags& flags() const { return flags_; }
  [[nodiscard]] bool json() const { return flags_.format == Format::json; }
  [[nodiscard]] std::chrono::milliseconds timeout() const { return flags_.timeout; }
  /// For the first question of a command that waits for something: whether any member answers is to be known soon, and not after
  /// all of `wait` has passed. At least a second, which a connection may take.
  [[nodiscard]] std::chrono::milliseconds timeout_of_first(std::optional<std::chrono::milliseconds> wait) const;
  [[nodiscard]] const std::vector<std::string>& endpoints() const { return options_.endpoints; }
  [[nodiscard]] const std::optional<TlsOptions>& tls() const { return options_.tls; }

  /// The client for all endpoints. On wrong options prints the error and ends the program.
  [[nodiscard]] Client& client();
  /// One more like it, with a thread of its own.
  [[nodiscard]] Result<Client> another_client() const { return Client::open(options()); }
  /// A client that asks just this member.
  [[nodiscard]] Result<Client> client_of(const std::string& endpoint, bool fail_fast = false) const;
  /// The same, but it does not log in.
  [[nodiscard]] Result<Client> anonymous_client_of(const std::string& endpoint) const;
  /// To be called before the client is made by verbs that go on trying: they say once when no member can be reached, and when that
  /// is over. Others end with the reason.
  void go_on_trying() { goes_on_ = true; }
  /// The same, for a verb whose user has set an option that a recipe may warn about.
  void show_warnings() { shows_warnings_ = true; }
  /// The same, for a verb that runs as a service: it goes on with a cluster that has replaced the known one.
  void follow_replacement() { options_.follow_restore = true; }
  [[nodiscard]] CallOptions call(std::vector<Guard> guards = {}) const { return {timeout(), std::move(guards)}; }
  /// Prompts for the user's password, once, unless a file or certificate is given. Ends the program if the prompt fails.
  [[nodiscard]] ClientOptions options() const;

 private:
  GlobalFlags flags_;
  ClientOptions options_;
  mutable std::optional<std::string> password_;  ///< as it was typed, so that nobody is asked twice
  bool goes_on_ = false;
  bool shows_warnings_ = false;
  std::optional<Client> client_;
};

/// Prints `what: error` in one line on standard error, with definite or unknown, and gives the exit code.
int report(const Error& error);
/// The same for a failure that is no error of the client.
void print_failure(const std::string& text, Certainty certainty = Certainty::definite);
/// From now on, failures say that the user's command ran. "definite" and "not sent" would tell a script that it may start again.
void note_that_command_ran();
/// The error's message. Once a command has run, it lacks the words "not sent".
[[nodiscard]] std::string reason_of(const Error& error);
int usage_error(const std::string& text);

}  // namespace conclave::ctl
