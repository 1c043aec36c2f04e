#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/base/bytes.hpp"
#include "conclave/base/result.hpp"
#include "limits.hpp"

namespace conclave::location {

struct Credentials {
  std::string key_id;
  std::string secret;
  std::string session_token;  ///< empty: none
  std::optional<std::chrono::system_clock::time_point> expires;
  bool operator==(const Credentials&) const = default;
};

/// The inputs of AWS Signature Version 4.
struct Signing {
  Credentials credentials;
  std::string region;
  std::string service;
};

struct HttpRequest {
  std::string method = "GET";
  std::string url;  ///< the query must be encoded by url_encode() and sorted by name: it is signed as it is
  std::vector<std::string> headers;
  std::optional<Signing> signing;
  std::string ca_bundle;  ///< empty: the system's
  bool bypass_proxy = false;
  int attempts = attempts_max;
  std::chrono::milliseconds pause_min{0};  ///< between the end of one attempt and the start of the next
};

struct HttpResponse {
  long status = 0;
  std::string body;
  std::string etag;
  std::string content_type;
  std::string bucket_region;  ///< x-amz-bucket-region
  std::chrono::seconds retry_after{0};
  int attempts = 1;

  [[nodiscard]] bool is_success() const { return status / 100 == 2; }
};

/// A blocking HTTP client for AWS-style services, for one thread at a time. It keeps connections open and never follows a redirect.
class HttpClient {
 public:
  /// `over` may be null. Once it is set, calls end with shutting_down within about a second.
  explicit HttpClient(const std::atomic<bool>* over);

  /// Retries with growing pauses what AWS documents as transient, within the bounds of limits.hpp. Returns the last response,
  /// whatever its status. io_error: the last attempt got no complete response.
  [[nodiscard]] Result<HttpResponse> send(const HttpRequest& request, ByteView body = {});
  /// Sleeps until `end`. Errors: shutting_down.
  [[nodiscard]] Result<void> wait_until(std::chrono::steady_clock::time_point end) const;

 private:
  struct Cleanup {
    void operator()(void* easy) const;
  };
  /// connection_lost: another attempt may succeed.
  [[nodiscard]] Result<HttpResponse> send_once(const HttpRequest& request, ByteView body);

  const std::atomic<bool>* over_;
  std::unique_ptr<void, Cleanup> easy_;
};

}  // namespace conclave::location
