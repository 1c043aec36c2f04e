#pragma once

#include <atomic>
#include <chrono>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "conclave/location/location.hpp"
#include "credential_chain.hpp"
#include "http_client.hpp"
#include "url.hpp"

namespace conclave::location {

/// Four operations on one bucket, by full key. A call succeeds only on a response that S3 would give. Errors say why but do not
/// name the key. The AWS settings are read again for each request, so a changed file takes effect without a restart.
class S3Client {
 public:
  /// `endpoint` may be empty: then AWS's settings decide. `over` may be null.
  S3Client(std::string bucket, std::string endpoint, const std::atomic<bool>* over)
      : bucket_(std::move(bucket)), endpoint_(std::move(endpoint)), over_(over), http_(over) {}

  struct Listed {
    std::vector<FileInfo> objects;
    std::set<std::string> folders;  ///< the keys that have a further slash, up to that slash
  };
  /// The objects whose keys start with `prefix`, have no further slash and sort after `after`, ascending. unsupported: the
  /// server does not take the prefix as it is.
  [[nodiscard]] Result<Listed> list(const std::string& prefix, const std::string& after);
  /// Waits first if the key was written less than same_name_interval ago.
  [[nodiscard]] Result<void> put(const std::string& key, ByteView bytes);
  /// key_not_found: the bucket exists and the key does not.
  [[nodiscard]] Result<std::string> get(const std::string& key);
  [[nodiscard]] Result<void> remove(const std::string& key);

 private:
  /// `request.url` is relative to the bucket. Any status is a result.
  [[nodiscard]] Result<HttpResponse> send(const HttpRequest& request, ByteView body = {});
  [[nodiscard]] Result<HttpRequest> complete(HttpRequest request);
  [[nodiscard]] Result<void> confirm_upload(const std::string& key, ByteView bytes);
  [[nodiscard]] Unexpected rejected(const HttpResponse& response) const;

  std::string bucket_;
  std::string endpoint_;
  const std::atomic<bool>* over_;
  HttpClient http_;
  CredentialCache credentials_;
  std::string region_;  ///< of the last request
  /// For the keys of the last second: when each may be written again.
  std::map<std::string, std::chrono::steady_clock::time_point> writable_at_;
};

}  // namespace conclave::location
