#include "credential_cache.hpp"

#include <algorithm>

namespace conclave::archive {

Result<Credentials> CredentialCache::get(const AwsConfig& config, HttpClient& http, CredentialChain::Options options) {
  using Clock = std::chrono::system_clock;
  const auto is_valid = [](const Credentials& credentials) { return !credentials.expires || Clock::now() < *credentials.expires; };
  if (current_ && (config.profiles() != profiles_ || !is_valid(*current_))) forget();
  if (current_ && Clock::now() < refresh_at_) return *current_;

  // The backup waits meanwhile, so an early renewal is not retried.
  if (current_) options.attempts = 1;
  auto found = CredentialChain(config, http, options).resolve();
  if (found && !is_valid(*found))
    found = fail(Errc::unauthenticated, "the credentials have already expired; check their source and this machine's clock");
  const auto now = Clock::now();
  if (found) {
    current_ = *found;
    profiles_ = config.profiles();
    refresh_at_ = Clock::time_point::max();
    if (found->expires) refresh_at_ = *found->expires - std::min<Clock::duration>(refresh_margin, (*found->expires - now) / 2);
    return found;
  }
  if (!current_ || !is_valid(*current_) || found.error().code == Errc::shutting_down) return found;
  refresh_at_ = now + std::min<Clock::duration>(refresh_retry_pause, (current_->expires.value_or(now) - now) / 2);
  return *current_;
}

}  // namespace conclave::archive
