#include "session.hpp"

#include <absl/strings/str_replace.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>

#include "conclave/program/member_probe.hpp"
#include "secret_input.hpp"

namespace conclave::ctl {
namespace {

bool command_ran = false;  // of the main thread; global, because it changes every later message of the process

const char* heading_of(ClientNews::Kind kind) {
  switch (kind) {
    case ClientNews::Kind::reachable: return "reconnected to the cluster";
    case ClientNews::Kind::unreachable: return "no member is reachable, retrying";
    case ClientNews::Kind::files_not_read: return "cannot reload the TLS files, keeping the previous ones";
    case ClientNews::Kind::replaced: return "the cluster was replaced";
    case ClientNews::Kind::login_refused: return "cannot log in";
    case ClientNews::Kind::warning: return "warning";
  }
  return "";
}

}  // namespace

std::chrono::milliseconds Session::timeout_of_first(std::optional<std::chrono::milliseconds> wait) const {
  return std::min(timeout(), std::max<std::chrono::milliseconds>(wait.value_or(timeout()), std::chrono::seconds(1)));
}

ClientOptions Session::options() const {
  const bool is_shown = !flags_.password_file.empty() || !flags_.cert_file.empty();
  if (!flags_.user.empty() && !is_shown && !password_) {
    auto typed = ask_secret("Password of " + flags_.user, false);
    if (!typed) std::exit(report(typed.error()));
    password_ = std::move(*typed);
  }
  ClientOptions options = options_;
  options.password = password_.value_or("");
  if (!goes_on_) return options;
  options.on_news = [shows_warnings = shows_warnings_](const ClientNews& event) {
    if (event.kind == ClientNews::Kind::warning && !shows_warnings) return;
    program::print_error("conclavectl", heading_of(event.kind) + (event.why.empty() ? "" : ": " + event.why));
  };
  return options;
}

Client& Session::client() {
  if (!client_) {
    auto opened = Client::open(options());
    if (!opened) std::exit(report(opened.error()));
    client_.emplace(std::move(*opened));
  }
  return *client_;
}

Result<Client> Session::client_of(const std::string& endpoint, bool fail_fast) const {
  return program::open_one_endpoint(options(), endpoint, fail_fast);
}

Result<Client> Session::anonymous_client_of(const std::string& endpoint) const {
  ClientOptions anonymous = options_;
  anonymous.user.clear();
  anonymous.password_file.clear();
  return program::open_one_endpoint(std::move(anonymous), endpoint, false);
}

void note_that_command_ran() { command_ran = true; }

std::string reason_of(const Error& error) {
  if (!command_ran) return error.message();
  // Also within the text, where a recipe quotes the error that caused its own.
  return absl::StrReplaceAll(error.message(), {{std::string(name_of(Errc::not_sent)), "cannot reach the cluster"}});
}

void print_failure(const std::string& text, Certainty certainty) {
  const char* const outcome = certainty == Certainty::unknown ? " (unknown)" : command_ran ? "" : " (definite)";
  program::print_error("conclavectl", (command_ran ? "the command ran; " : "") + text + outcome);
}

int report(const Error& error) {
  if (command_ran)
    print_failure(reason_of(error), error.certainty());
  else
    program::report("conclavectl", error, "(unknown)");
  if (error.code == Errc::fenced) return exit_condition;
  return error.code == Errc::invalid_argument ? exit_usage : exit_error;
}

int usage_error(const std::string& text) {
  program::print_error("conclavectl", text);
  return exit_usage;
}

}  // namespace conclave::ctl
