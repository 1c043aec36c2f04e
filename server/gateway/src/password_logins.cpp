#include "password_logins.hpp"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <utility>

#include "calls.hpp"
#include "conclave/base/assert.hpp"
#include "conclave/base/base64.hpp"

namespace conclave::gateway {
namespace {

using std::chrono::steady_clock;

constexpr std::chrono::seconds cache_ttl{5};
constexpr std::size_t cached_logins_max = 1'000;
constexpr std::string_view basic_scheme = "Basic ";

std::string_view authorization_of(const http::Request& request) { return request.head.fields.get("Authorization"); }

}  // namespace

PasswordLogins::PasswordLogins(EngineLink& link) : link_(link) {
  CONCLAVE_ASSERT(RAND_bytes(key_.data(), static_cast<int>(key_.size())) == 1);
}

bool PasswordLogins::accepts(const http::Request& request) {
  return http::same_text(authorization_of(request).substr(0, basic_scheme.size()), basic_scheme);
}

std::string PasswordLogins::cache_key(const std::string& credentials) const {
  std::array<unsigned char, EVP_MAX_MD_SIZE> hash{};
  unsigned int size = 0;
  const auto* text = reinterpret_cast<const unsigned char*>(credentials.data());
  HMAC(EVP_sha256(), key_.data(), static_cast<int>(key_.size()), text, credentials.size(), hash.data(), &size);
  return {reinterpret_cast<const char*>(hash.data()), size};
}

void PasswordLogins::resolve(const http::ExchangePtr& exchange, Then then) {
  const auto credentials = from_base64(authorization_of(exchange->request()).substr(basic_scheme.size()));
  const std::size_t colon = credentials ? credentials->find(':') : std::string::npos;
  // Credentials without a name make an anonymous request, which succeeds while authentication is off.
  const engine::LoginRequest request =
      colon == std::string::npos ? engine::LoginRequest{}
                                 : engine::LoginRequest{credentials->substr(0, colon), credentials->substr(colon + 1), {}};
  const std::string name = cache_key(credentials.value_or(std::string()));
  const auto known = logins_.find(name);
  if (known != logins_.end() && known->second.waiting.empty() && steady_clock::now() < known->second.until) {
    exchange->request().head.fields.set("Authorization", known->second.token);
    return then(nullptr);
  }
  if (known == logins_.end() && logins_.size() >= cached_logins_max) evict_idle();
  Login& login = logins_[name];
  login.waiting.push_back({exchange, std::move(then)});
  if (login.waiting.size() > 1) return;  // requests with the same credentials share one check
  link_.log_in({{}, {}, exchange->request().remote.address}, request,
               [this, name](const engine::ReplyHeader&, const engine::ReplyBody& body) { on_login(name, body); });
}

void PasswordLogins::evict_idle() {
  std::erase_if(logins_, [](const auto& item) { return item.second.waiting.empty(); });
}

void PasswordLogins::on_login(const std::string& name, const engine::ReplyBody& body) {
  const auto* refused = refused_in(body);
  // While authentication is off, any credentials are accepted.
  if (refused != nullptr && refused->context == mvcc::access_text::not_enabled) refused = nullptr;
  const auto* in = std::get_if<engine::LoggedIn>(&body);
  const std::string token = in == nullptr ? std::string() : in->token;
  Login& login = logins_[name];
  const std::vector<Waiter> waiting = std::exchange(login.waiting, {});
  login.token = token;
  login.until = steady_clock::now() + cache_ttl;
  if (token.empty()) logins_.erase(name);
  for (const Waiter& waiter : waiting) {
    waiter.exchange->request().head.fields.set("Authorization", token);
    waiter.then(refused);
  }
}

}  // namespace conclave::gateway
