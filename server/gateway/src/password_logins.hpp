#pragma once

#include <array>
#include <chrono>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "conclave/gateway_core/api_error.hpp"
#include "conclave/http/exchange.hpp"
#include "link/engine_link.hpp"

namespace conclave::gateway {

/// Handles `Authorization: Basic`, with which v2 clients send name and password in every request. Checking a password is slow on
/// purpose, so a successful login is cached for a few seconds, under an HMAC whose key exists only in this process. Failed logins
/// are not cached.
class PasswordLogins {
 public:
  /// `link` outlives it.
  explicit PasswordLogins(EngineLink& link);

  [[nodiscard]] static bool accepts(const http::Request& request);
  /// Replaces the credentials in the request with a token, or with nothing if authentication is off. `then` is called once, perhaps
  /// immediately, with the error or null.
  using Then = std::function<void(const mvcc::Refused* why)>;
  void resolve(const http::ExchangePtr& exchange, Then then);

 private:
  struct Waiter {
    http::ExchangePtr exchange;
    Then then;
  };
  struct Login {
    std::string token;
    std::chrono::steady_clock::time_point until;
    std::vector<Waiter> waiting;  // requests that wait for this login
  };

  [[nodiscard]] std::string cache_key(const std::string& credentials) const;
  void evict_idle();
  void on_login(const std::string& name, const engine::ReplyBody& body);

  EngineLink& link_;
  std::array<unsigned char, 32> key_{};
  std::map<std::string, Login> logins_;
};

}  // namespace conclave::gateway
