#include "reloader.hpp"

#include <absl/strings/ascii.h>

#include "service_manager.hpp"

namespace conclave::app {

void Reloader::reload(transport::Transport& transport) {
  transport.reload_certificates([this](const Result<bool>& changed) { report(changed); });
}

void Reloader::report(const Result<bool>& changed) {
  const Result<void> settings = check_settings();
  if (!settings) log_.error("reload failed", {{"why", settings.error().context}});
  std::string outcome;
  if (!changed) {
    outcome = "failed: " + changed.error().context + "; the old files stay in force";
  } else if (!settings) {
    outcome = "failed: " + settings.error().context;
  } else {
    outcome = *changed ? "succeeded: certificates reloaded" : "succeeded: certificates unchanged";
  }
  notify_status(std::string(running_status) + "; reload " + std::to_string(++reloads_) + " " + outcome);
}

/// An operator who adds a revocation list to the settings and reloads must not be told that it is in force.
Result<void> Reloader::check_settings() const {
  // Elsewhere --config may be a pipe, which cannot be read twice.
  if (!has_service_manager()) return {};
  const Parsed now = parse_again_();
  if (!now.options) {
    const std::string why(absl::StripTrailingAsciiWhitespace(now.output));
    return fail(Errc::invalid_argument, "the settings are invalid, so the next start would fail: " + why);
  }
  const bool same = now.options->client_tls == options_.client_tls && now.options->peer_tls == options_.peer_tls &&
                    now.options->client_cert_auth == options_.client_cert_auth;
  if (!same) return fail(Errc::invalid_argument, "the TLS settings have changed; restart the member to apply them");
  return {};
}

}  // namespace conclave::app
