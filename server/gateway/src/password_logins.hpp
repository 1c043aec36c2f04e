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

/// Clients that send name and password with each request (`Authorization: Basic`), as those of v2 do. To check a password takes
/// long on purpose, so whoever was let in is remembered for some seconds: under a hash that says nothing without a key that only
/// this process has. What was refused is checked again each time.
class PasswordLogins {
 public:
  /// `link` outlives it.
  explicit PasswordLogins(EngineLink& link);

  [[nodiscard]] static bool takes(const http::Request& request);
  /// Puts the token of a login in the place of name and password, or nothing if access control is off. `then` gets the refusal, or
  /// null; it is called once, perhaps at once.
  using Then = std::function<void(const mvcc::Refused* why)>;
  void resolve(const http::ExchangePtr& exchange, Then then);

 private:
  struct Asker {
    http::ExchangePtr exchange;
    Then then;
  };
  struct Login {
    std::string token;
    std::chrono::steady_clock::time_point until;
    std::vector<Asker> waiting;  // for the answer, with which the rest is filled
  };

  [[nodiscard]] std::string name_of(const std::string& credentials) const;
  void make_room();
  void on_answer(const std::string& name, const engine::ReplyBody& body);

  EngineLink& link_;
  std::array<unsigned char, 32> key_{};
  std::map<std::string, Login> logins_;
};

}  // namespace conclave::gateway
