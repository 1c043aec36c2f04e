#pragma once

#include <asio/awaitable.hpp>
#include <asio/io_context.hpp>
#include <chrono>
#include <map>
#include <string>

#include "conclave/net/lookups.hpp"
#include "http_checker.hpp"
#include "service_file.hpp"

namespace conclave::discovery {

/// Runs checks of every kind, any number at once, on the io_context's thread.
class CheckRunner {
 public:
  explicit CheckRunner(asio::io_context& io) : lookups_(io), http_(io) {}

  /// Runs a check once, within its timeout. Returns an empty string if it passed, or else one printable line with the check, its
  /// error and at most 200 columns of its output.
  [[nodiscard]] asio::awaitable<std::string> run(Check check);

 private:
  [[nodiscard]] asio::awaitable<CheckResult> result_of(Check check);
  [[nodiscard]] std::string check_heartbeat(const HeartbeatCheck& check);

  struct Touch {
    std::chrono::nanoseconds modified;  // as the file has it
    std::chrono::steady_clock::time_point at;
  };
  std::map<std::string, Touch> touches_;  // the last one of each heartbeat file
  net::Lookups lookups_;
  HttpChecker http_;
};

}  // namespace conclave::discovery
