#pragma once

#include <atomic>
#include <chrono>
#include <optional>
#include <set>
#include <string>

#include "aws_config.hpp"
#include "http_client.hpp"

namespace conclave::location {

/// One search for credentials, in botocore's order (docs/reference/buckets.md). The first source that is configured decides: if it
/// fails, no later one is tried, because that could act under another identity. The EC2 instance metadata service is never
/// contacted.
class CredentialChain {
 public:
  struct Options {
    bool custom_s3_endpoint = false;  ///< then AWS's own STS is used only if it is configured explicitly
    int attempts = attempts_max;      ///< for each request
    const std::atomic<bool>* over = nullptr;
  };
  CredentialChain(const AwsConfig& config, HttpClient& http, Options options) : config_(config), http_(http), options_(options) {}

  /// Errors: unauthenticated, shutting_down.
  [[nodiscard]] Result<Credentials> resolve();

 private:
  /// Nothing: that source is not configured.
  using Found = std::optional<Result<Credentials>>;

  [[nodiscard]] Found first_configured();
  [[nodiscard]] Found from_variables() const;
  [[nodiscard]] Found from_profile(const AwsProfile& profile, bool use_variables);
  [[nodiscard]] Found from_web_identity(const AwsProfile& profile, bool use_variables);
  [[nodiscard]] Found from_process(const AwsProfile& profile) const;
  [[nodiscard]] Found from_container();
  [[nodiscard]] Result<Credentials> assume_role(const AwsProfile& profile);
  [[nodiscard]] Result<Credentials> source_of_role(const AwsProfile& profile);
  [[nodiscard]] Result<Credentials> call_sts(std::map<std::string, std::string> parameters, const Credentials* caller);

  const AwsConfig& config_;
  HttpClient& http_;
  Options options_;
  std::set<std::string> roles_visited_;
};

/// The URL of STS. An error if none is configured although the bucket is not at AWS: a token that is meant for a private server
/// must not be sent to AWS.
[[nodiscard]] Result<std::string> sts_url(const AwsConfig& config, bool custom_s3_endpoint);
/// The URL that the container's variables name; empty: they are not set.
[[nodiscard]] Result<std::string> container_credentials_url(const AwsConfig& config);

/// Keeps credentials until they are about to expire, the shared files change or the server rejects them.
class CredentialCache {
 public:
  /// A renewal that fails is no error while the old credentials are valid.
  [[nodiscard]] Result<Credentials> get(const AwsConfig& config, HttpClient& http, CredentialChain::Options options);
  /// The next get() searches again.
  void forget() { current_.reset(); }

 private:
  std::optional<Credentials> current_;
  AwsProfiles profiles_;  ///< as they were when current_ was found
  std::chrono::system_clock::time_point refresh_at_;
};

}  // namespace conclave::location
