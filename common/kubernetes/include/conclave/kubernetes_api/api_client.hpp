#pragma once

#include <memory>
#include <string>

#include "conclave/base/result.hpp"

namespace conclave::kubernetes {

inline constexpr const char* zone_label = "topology.kubernetes.io/zone";

struct ApiResponse {
  long status = 0;
  std::string body;
};

/// Calls Kubernetes' API server from inside a pod, as its service account. Calls block for at most 3 s; one thread at a time.
class ApiClient {
 public:
  /// `account_dir` has the files token and ca.crt. Errors: invalid_argument outside a pod; io_error without a token.
  [[nodiscard]] static Result<ApiClient> open(const std::string& account_dir);

  /// Returns the response, whatever its status. `body` is JSON. Errors: io_error, too_large.
  [[nodiscard]] Result<ApiResponse> send(const std::string& method, const std::string& path, const std::string& body = {});
  [[nodiscard]] const std::string& url() const { return url_; }

 private:
  ApiClient() = default;

  std::string url_;
  std::string account_dir_;
  std::shared_ptr<void> easy_;
};

}  // namespace conclave::kubernetes
