#pragma once

#include <functional>
#include <string>
#include <utility>

#include "conclave/engine/event.hpp"
#include "conclave/engine/ports.hpp"

namespace conclave::sim {

/// Passwords without cryptography, so that a run is the same each time: a verifier is the password with a word before it.
class PlainPasswords final : public engine::Passwords {
 public:
  explicit PlainPasswords(std::function<void(engine::Event)> deliver) : deliver_(std::move(deliver)) {}

  void check(std::uint64_t token, engine::PasswordCheck login) override {
    deliver_(engine::PasswordDone{token, Errc::unauthenticated, login.verifier == verifier_of(login.password), {}});
  }
  void make(std::uint64_t token, std::string password) override {
    deliver_(engine::PasswordDone{token, Errc::internal, true, verifier_of(password)});
  }
  [[nodiscard]] std::string sign(ByteView key, ByteView text) const override {
    return std::to_string(std::hash<std::string>{}(std::string(key) + '/' + std::string(text)));
  }

 private:
  static std::string verifier_of(const std::string& password) { return "plain:" + password; }
  std::function<void(engine::Event)> deliver_;
};

}  // namespace conclave::sim
