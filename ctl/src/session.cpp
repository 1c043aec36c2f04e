#include "session.hpp"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <type_traits>

#include "secret_input.hpp"

namespace conclave::ctl {
namespace {

/// Called on the client's thread. A client library without news leaves `options` as they are.
template <class Options>
void tell_news(Options& options) {
  if constexpr (requires { options.on_news; }) {
    options.on_news = [](const auto& news) {
      using Kind = std::remove_cvref_t<decltype(news.kind)>;
      const char* const what = news.kind == Kind::reachable     ? "a member can be reached again"
                               : news.kind == Kind::unreachable ? "no member can be reached, trying on"
                                                                : "files for TLS cannot be used, the old ones stay";
      std::fprintf(stderr, "conclavectl: %s%s%s\n", what, news.why.empty() ? "" : ": ", news.why.c_str());
    };
  }
}

}  // namespace

Result<void> check(const GlobalFlags& flags) {
  if (const auto timeout = parse_duration(flags.timeout); !timeout)
    return fail(Errc::invalid_argument, "--timeout: " + timeout.error().context);
  const std::vector<std::string> endpoints = split_commas(flags.endpoints);
  if (endpoints.empty()) return fail(Errc::invalid_argument, "--endpoints names no endpoint");
  for (const std::string& endpoint : endpoints) {
    const std::size_t scheme = endpoint.find("://");
    if (scheme == std::string::npos) continue;
    const std::string plain = endpoint.substr(scheme + 3, endpoint.find('/', scheme + 3) - scheme - 3);
    const bool secure = endpoint.starts_with("https");
    return fail(Errc::invalid_argument,
                "--endpoints: write '" + plain + "' instead of '" + endpoint + "'" + (secure ? "; --cacert turns TLS on" : ""));
  }
  return {};
}

std::vector<std::string> split_commas(const std::string& text) {
  std::vector<std::string> parts;
  std::size_t begin = 0;
  while (begin <= text.size()) {
    const std::size_t comma = std::min(text.find(',', begin), text.size());
    if (comma > begin) parts.push_back(text.substr(begin, comma - begin));
    begin = comma + 1;
  }
  return parts;
}

std::chrono::milliseconds Session::timeout() const { return *parse_duration(flags_.timeout); }

std::chrono::milliseconds Session::timeout_of_first(std::optional<std::chrono::milliseconds> wait) const {
  return std::min(timeout(), std::max<std::chrono::milliseconds>(wait.value_or(timeout()), std::chrono::seconds(1)));
}

std::optional<TlsOptions> Session::tls() const {
  if (flags_.ca_file.empty() && flags_.cert_file.empty()) return std::nullopt;
  return TlsOptions{flags_.ca_file, flags_.cert_file, flags_.key_file, flags_.server_name};
}

Credentials Session::credentials() const {
  const bool is_shown = !flags_.password_file.empty() || !flags_.cert_file.empty();
  if (!flags_.user.empty() && !is_shown && !password_) {
    auto typed = ask_secret("Password of " + flags_.user, false);
    if (!typed) std::exit(report(typed.error()));
    password_ = std::move(*typed);
  }
  return {flags_.user, password_.value_or(""), flags_.password_file};
}

ClientOptions Session::options() const {
  ClientOptions options;
  options.endpoints = endpoints();
  options.request_timeout = timeout();
  options.connect_timeout = std::min(timeout(), std::chrono::milliseconds(2000));
  options.name = "conclavectl";
  options.tls = tls();
  const Credentials shown = credentials();
  options.user = shown.user;
  options.password = shown.password;
  options.password_file = shown.password_file;
  if (goes_on_) tell_news(options);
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
  const char* sure = error.certainty() == Certainty::definite ? "definite" : "unknown";
  const bool nobody_asked = error.code == Errc::unauthenticated && error.context.ends_with("user name is empty");
  std::fprintf(stderr, "conclavectl: %s%s (%s)\n", error.message().c_str(), nobody_asked ? "; --user says who asks" : "", sure);
  if (error.code == Errc::fenced) return exit_condition;
  return error.code == Errc::invalid_argument ? exit_usage : exit_error;
}

int usage_error(const std::string& text) {
  std::fprintf(stderr, "conclavectl: %s\n", text.c_str());
  return exit_usage;
}

}  // namespace conclave::ctl
