#pragma once

#include <chrono>
#include <optional>

#include "credential_chain.hpp"

namespace conclave::archive {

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

}  // namespace conclave::archive
