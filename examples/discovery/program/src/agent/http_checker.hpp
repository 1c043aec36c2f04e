#pragma once

#include <asio/awaitable.hpp>
#include <asio/io_context.hpp>
#include <chrono>
#include <memory>
#include <string>

#include "conclave/base/result.hpp"
#include "service_file.hpp"

namespace conclave::discovery {

/// The URL without its user name and password. The error says why an HTTP check cannot request it.
[[nodiscard]] Result<std::string> public_url(const std::string& url);

/// The outcome of one run of a check.
struct CheckResult {
  std::string error{};   ///< empty if the check passed
  std::string output{};  ///< what a command printed last, or a response body; any bytes
};

/// Runs HTTP checks with libcurl, all of them on one thread of its own. Each check opens a new connection, ignores the proxies in
/// the environment, and reads at most 256 KiB of the body.
class HttpChecker {
 public:
  explicit HttpChecker(asio::io_context& io);
  ~HttpChecker();
  HttpChecker(const HttpChecker&) = delete;
  HttpChecker& operator=(const HttpChecker&) = delete;

  /// Call it on the io_context's thread.
  [[nodiscard]] asio::awaitable<CheckResult> run(HttpCheck check, std::chrono::milliseconds timeout);

 private:
  class Worker;
  asio::io_context& io_;
  std::unique_ptr<Worker> worker_;
};

}  // namespace conclave::discovery
