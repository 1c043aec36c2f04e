#include "session.hpp"

#include <algorithm>
#include <cstdio>
#include <cstdlib>

#include "secret_input.hpp"

namespace conclave::ctl {
namespace {

/// Called on the client's thread.
void print_connection_event(const ClientNews& event) {
  const char* const what = event.kind == ClientNews::Kind::reachable     ? "reconnected to the cluster"
                           : event.kind == ClientNews::Kind::unreachable ? "no member is reachable, retrying"
                                                                         : "cannot reload the TLS files, keeping the previous ones";
  std::fprintf(stderr, "conclavectl: %s%s%s\n", what, event.why.empty() ? "" : ": ", event.why.c_str());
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
  if (goes_on_) options.on_news = print_connection_event;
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
  ClientOptions one = options();
  one.endpoints = {endpoint};
  one.follow_leader = false;
  one.exactly_once = false;
  one.fail_fast = fail_fast;
  return Client::open(std::move(one));
}

int report(const Error& error) {
  program::report("conclavectl", error, "(unknown)");
  if (error.code == Errc::fenced) return exit_condition;
  return error.code == Errc::invalid_argument ? exit_usage : exit_error;
}

int usage_error(const std::string& text) {
  program::print_error("conclavectl", text);
  return exit_usage;
}

}  // namespace conclave::ctl
