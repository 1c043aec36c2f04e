#include "etcd_translation.hpp"

#include <absl/strings/ascii.h>
#include <absl/time/time.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>

#include "conclave/base/address.hpp"
#include "conclave/base/assert.hpp"
#include "conclave/base/limits.hpp"
#include "conclave/command_line/quantity.hpp"
#include "etcd_flags.hpp"
#include "option_limits.hpp"

namespace conclave::options {
namespace {

/// Go's flag package reads 0x10 and 010 as C does.
std::optional<std::uint64_t> go_number(const std::string& text) {
  if (text.empty() || !absl::ascii_isdigit(static_cast<unsigned char>(text.front()))) return std::nullopt;
  char* end = nullptr;
  errno = 0;
  const std::uint64_t number = std::strtoull(text.c_str(), &end, 0);
  return errno == 0 && *end == '\0' ? std::optional(number) : std::nullopt;
}

/// Of a duration as Go writes it, such as "1h30m" or "0.5s". Rounded up, so that only zero becomes zero.
std::optional<std::uint64_t> go_milliseconds(const std::string& text) {
  absl::Duration span;
  if (!absl::ParseDuration(text, &span) || span < absl::ZeroDuration() || span == absl::InfiniteDuration()) return std::nullopt;
  return static_cast<std::uint64_t>(absl::ToInt64Milliseconds(absl::Ceil(span, absl::Milliseconds(1))));
}

constexpr std::uint64_t in_milliseconds(Duration span) {
  return static_cast<std::uint64_t>(std::chrono::duration_cast<milliseconds>(span).count());
}

/// etcd lets a member advertise a wildcard, but native clients need an address that leads to this member.
std::string native_address_of_client_url(const Options& options) {
  const std::string& url = options.advertise_http;
  const std::size_t scheme = url.find("://");
  std::string address = scheme == std::string::npos ? url : url.substr(scheme + 3);
  if (scheme != std::string::npos && url.starts_with("unix")) return "unix://" + address;
  const auto is_one_host = [](const std::string& text) { return !parse_address(text, true).transform(is_wildcard).value_or(true); };
  if (is_one_host(address)) return address;
  const std::string& reachable = is_one_host(options.listen_http) ? options.listen_http : options.advertise_peer;
  return reachable.substr(0, reachable.rfind(':')) + address.substr(address.rfind(':'));
}

}  // namespace

EtcdTranslation::EtcdTranslation(EtcdArguments arguments)
    : etcd_(std::move(arguments.etcd)), given_(std::move(arguments.own)), warnings_(std::move(arguments.warnings)) {}

Result<EtcdTranslation> EtcdTranslation::of(EtcdArguments arguments) {
  EtcdTranslation made(std::move(arguments));
  if (auto checked = made.check_own_options(); !checked) return fail(checked.error());
  using Self = EtcdTranslation;
  for (const auto step : {&Self::apply_table, &Self::translate_logins, &Self::translate_limits, &Self::translate_history,
                          &Self::translate_progress_interval, &Self::translate_log, &Self::translate_client_urls,
                          &Self::translate_metrics_urls, &Self::translate_peer_urls}) {
    if (auto done = (made.*step)(); !done) return fail(done.error());
  }
  if (!made.given_.contains("cert-file") && !made.given_.contains("peer-cert-file"))
    made.ignore_tls({"tls-min-version", "tls-max-version", "cipher-suites"}, "no URL is https");
  return made;
}

void EtcdTranslation::adjust(Options& options) const {
  options.as_etcd = true;
  options.peer_tls.rules.strict_as_etcd = true;
  options.listen_http = http_.front();
  options.more_http.assign(http_.begin() + 1, http_.end());
  options.plain_http = plain_http_;
  if (!advertised_url_.empty()) options.advertise_http = advertised_url_;
  // No firewall rule that was written for etcd covers a further port, and any fixed number could be taken by another member.
  if (!given_.contains("listen-client")) {
    options.listen_client.clear();
    if (!given_.contains("advertise-client")) options.advertise_client = native_address_of_client_url(options);
  }
  options.client_tls.self_signed_for = client_self_signed_for_;
  options.peer_tls.self_signed_for = peer_self_signed_for_;
  if (!peer_self_signed_for_.empty()) options.peer_tls.trusted_ca_file.clear();
  if (!options.peer_tls.trusted_ca_file.empty()) {
    options.peer_tls.client_cert_file = text_of("peer-client-cert-file");
    options.peer_tls.client_key_file = text_of("peer-client-key-file");
  }
  options.peer_address_given = find("listen-peer-urls") != nullptr || find("initial-advertise-peer-urls") != nullptr;
  if (cluster_exists_) options.mode = StartMode::etcd_existing;
  options.force_new_cluster = text_of("force-new-cluster") == "true";
  options.token_given = false;  // as in etcd, the token of an existing data directory wins
  // etcd demands a certificate as soon as it has an authority, but logs its owner in only with --client-cert-auth.
  options.client_tls.rules.user = text_of("client-cert-auth") == "true" ? CertificateUser::last_common_name : CertificateUser::none;
}

const EtcdValue* EtcdTranslation::find(std::string_view flag) const {
  CONCLAVE_ASSERT(find_etcd_flag(flag) != nullptr);
  const auto found = etcd_.find(flag);
  return found == etcd_.end() ? nullptr : &found->second;
}

std::string EtcdTranslation::text_of(std::string_view flag, std::string_view otherwise) const {
  const EtcdValue* const value = find(flag);
  return value == nullptr ? std::string(otherwise) : value->text;
}

// The value is left out, because it may be a password.
void EtcdTranslation::ignore(std::string_view flag, std::string_view reason) {
  if (const EtcdValue* const value = find(flag)) warnings_.push_back(value->origin + " is ignored: " + std::string(reason));
}

Unexpected EtcdTranslation::refusal(std::string_view flag, std::string_view reason) const {
  const EtcdValue* const value = find(flag);
  const std::string origin = value == nullptr ? "--" + std::string(flag) : value->origin;
  return fail(
      Errc::invalid_argument,
      origin + ": " + (reason.empty() ? "not supported: " + std::string(find_etcd_flag(flag)->reason) : std::string(reason)));
}

Unexpected EtcdTranslation::wrong_value(std::string_view flag, std::string_view expected) const {
  return refusal(flag, "'" + text_of(flag) + "' is invalid; expected " + std::string(expected));
}

Result<void> EtcdTranslation::check_own_options() const {
  for (const EtcdFlag& flag : etcd_flags()) {
    const std::string own(flag.counterpart);
    if (!given_.contains(own) || own == "members" || own == "join") continue;
    // An address without a scheme would not say whether it has TLS.
    if (flag.name.ends_with("-urls") && own != "listen-metrics")
      return fail(Errc::invalid_argument, "--" + own + " cannot be combined with --as-etcd; use --" + std::string(flag.name));
    if (find(flag.name) != nullptr) return refusal(flag.name, "conflicts with --" + own + "; remove one of them");
  }
  return {};
}

Result<void> EtcdTranslation::apply_table() {
  for (const auto& [name, value] : etcd_) {
    const EtcdFlag& flag = *find_etcd_flag(name);
    if (value.text == flag.native) continue;
    switch (flag.treatment) {
      case EtcdFlag::Treatment::copied: given_[std::string(flag.counterpart)] = value.text; break;
      case EtcdFlag::Treatment::translated: break;
      case EtcdFlag::Treatment::ignored: ignore(name, flag.reason); break;
      case EtcdFlag::Treatment::refused: return refusal(name);
    }
  }
  given_.try_emplace("data-dir", text_of("name", "default") + ".etcd");
  return {};
}

/// A value that is stricter than etcd's default was chosen for security, so it is not ignored.
Result<void> EtcdTranslation::translate_logins() {
  constexpr std::uint64_t ttl_seconds = 300;
  constexpr std::uint64_t cost = 10;
  for (const std::string_view flag : {"auth-token-ttl", "bcrypt-cost"}) {
    if (find(flag) == nullptr) continue;
    const auto number = go_number(text_of(flag));
    if (!number) return wrong_value(flag, "a whole number");
    if (flag == "bcrypt-cost" ? *number > cost : *number < ttl_seconds) return refusal(flag);
    ignore(flag, find_etcd_flag(flag)->reason);
  }
  return {};
}

void EtcdTranslation::set_within(std::string_view flag, std::uint64_t value, Range range) {
  const std::uint64_t allowed = std::clamp(value, range.low, range.high);
  const std::string text = std::to_string(allowed) + std::string(range.unit);
  given_[std::string(find_etcd_flag(flag)->counterpart)] = text;
  if (allowed != value)
    warnings_.push_back(find(flag)->origin + ": '" + text_of(flag) + "' is outside of conclave's range; using " + text);
}

Result<void> EtcdTranslation::translate_number(std::string_view flag, Range range) {
  if (find(flag) == nullptr) return {};
  const auto number = go_number(text_of(flag));
  if (!number) return wrong_value(flag, range.unit.empty() ? "a whole number" : "a whole number of milliseconds");
  set_within(flag, *number, range);
  return {};
}

Result<void> EtcdTranslation::translate_limits() {
  using namespace option_limits;
  // Zero asks for etcd's default, and a negative quota for none.
  for (const char* const flag : {"quota-backend-bytes", "snapshot-count", "max-concurrent-streams"})
    if (text_of(flag) == "0") etcd_.erase(flag);
  if (const std::string quota = text_of("quota-backend-bytes"); quota.starts_with('-') && go_number(quota.substr(1))) {
    set_within("quota-backend-bytes", UINT64_MAX, {limits::data_bytes_min, limits::data_bytes_max});
    etcd_.erase("quota-backend-bytes");
  }
  given_.try_emplace("max-concurrent-streams", std::to_string(streams_max));  // etcd has no limit
  const std::initializer_list<std::pair<std::string_view, Range>> numbers = {
      {"heartbeat-interval", {in_milliseconds(heartbeat_min), in_milliseconds(heartbeat_max), "ms"}},
      {"election-timeout", {in_milliseconds(election_min), in_milliseconds(election_max), "ms"}},
      {"snapshot-count", {snapshot_entries_min, snapshot_entries_max}},
      {"quota-backend-bytes", {limits::data_bytes_min, limits::data_bytes_max}},
      {"max-request-bytes", {limits::request_bytes_min, limits::request_bytes_max}},
      {"max-txn-ops", {limits::txn_ops_min, limits::txn_ops_max}},
      {"max-concurrent-streams", {1, streams_max}},
  };
  for (const auto& [flag, range] : numbers)
    if (auto done = translate_number(flag, range); !done) return done;
  return {};
}

/// etcd's history can fill its quota, so conclave's may too. Revisions that the operator asked etcd to keep must not expire by
/// default.
Result<void> EtcdTranslation::translate_history() {
  constexpr std::uint64_t hours_max = 1'000'000;
  const std::string mode = text_of("auto-compaction-mode", "periodic");
  if (mode != "periodic" && mode != "revision") return wrong_value("auto-compaction-mode", "periodic or revision");
  const std::string text = text_of("auto-compaction-retention", "0");
  const auto hours = command_line::parse_number(text);
  const auto millis = hours ? std::optional(std::min(*hours, hours_max) * 3'600'000) : go_milliseconds(text);
  if (!millis) return wrong_value("auto-compaction-retention", "a number of hours, or a duration such as 30m");
  if (*millis != 0 && mode == "periodic")
    set_within("auto-compaction-retention", *millis,
               {in_milliseconds(limits::retention_min), in_milliseconds(limits::retention_max), "ms"});
  if (*millis != 0 && mode == "revision") {
    ignore("auto-compaction-retention", "conclave does not compact by revisions, but by --history-bytes and --history-retention");
    given_.try_emplace("history-retention", std::to_string(in_milliseconds(limits::retention_max)) + "ms");
  }
  const auto quota = given_.find("quota-bytes");
  if (quota != given_.end() && command_line::parse_bytes(quota->second).value_or(0) > Options{}.quota_bytes)
    given_.try_emplace("history-bytes", quota->second);
  return {};
}

Result<void> EtcdTranslation::translate_progress_interval() {
  using namespace option_limits;
  constexpr std::string_view flag = "watch-progress-notify-interval";
  const auto millis = go_milliseconds(text_of(flag, "0"));
  if (!millis) return wrong_value(flag, "a duration such as 5s");
  if (*millis != 0) set_within(flag, *millis, {in_milliseconds(progress_min), in_milliseconds(progress_max), "ms"});
  return {};
}

Result<void> EtcdTranslation::translate_log() {
  const std::map<std::string, std::string> levels = {{"debug", "debug"}, {"info", "info"},    {"warn", "warning"},
                                                     {"error", "error"}, {"dpanic", "error"}, {"panic", "error"},
                                                     {"fatal", "error"}};
  const auto level = levels.find(absl::AsciiStrToLower(text_of("log-level", "info")));
  if (level == levels.end()) return wrong_value("log-level", "debug, info, warn, error, panic or fatal");
  given_["log-level"] = text_of("debug") == "true" ? "debug" : level->second;
  const std::string logger = text_of("logger", "zap");
  if (logger != "zap" && logger != "capnslog") return wrong_value("logger", "zap or capnslog");
  const std::string format = text_of("log-format", logger == "zap" ? "json" : "console");
  if (format != "json" && format != "console") return wrong_value("log-format", "json or console");
  given_["log-format"] = format == "json" ? "json" : "text";
  return {};
}

}  // namespace conclave::options
