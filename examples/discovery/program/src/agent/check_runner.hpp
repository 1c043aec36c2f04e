#pragma once

#include <asio/awaitable.hpp>
#include <asio/io_context.hpp>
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

  net::Lookups lookups_;
  HttpChecker http_;
};

}  // namespace conclave::discovery
