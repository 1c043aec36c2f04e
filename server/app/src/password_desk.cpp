#include "conclave/app/password_desk.hpp"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <pthread.h>

#include <array>
#include <cstdio>
#include <utility>

#include "conclave/base/assert.hpp"
#include "conclave/base/hex.hpp"

namespace conclave::app {
namespace {

constexpr std::size_t waiting_max = 256;
constexpr std::size_t known_max = 10'000;
constexpr std::size_t salt_bytes = 16;
constexpr std::size_t hash_bytes = 32;
constexpr std::uint64_t scrypt_memory_max = std::uint64_t{64} << 20;

/// Parameters of scrypt: they travel in the verifier, so that they can grow.
struct Cost {
  unsigned log_n = 14;
  unsigned r = 8;
  unsigned p = 1;
};

using Hash = std::array<unsigned char, hash_bytes>;
ByteView view_of(const Hash& hash) { return {reinterpret_cast<const char*>(hash.data()), hash.size()}; }

bool derive(const std::string& password, const std::string& salt, const Cost& cost, Hash& out) {
  return EVP_PBE_scrypt(password.data(), password.size(), reinterpret_cast<const unsigned char*>(salt.data()), salt.size(),
                        std::uint64_t{1} << cost.log_n, cost.r, cost.p, scrypt_memory_max, out.data(), out.size()) == 1;
}

std::string random_bytes(std::size_t count) {
  std::string bytes(count, '\0');
  const bool drawn = RAND_bytes(reinterpret_cast<unsigned char*>(bytes.data()), static_cast<int>(count)) == 1;
  CONCLAVE_ASSERT(drawn);
  return bytes;
}

struct Verifier {
  Cost cost;
  std::string salt;  // as its hexadecimal digits
  std::string hash;  // likewise
};

bool read(const std::string& text, Verifier& out) {
  std::array<char, 2 * salt_bytes + 1> salt{};
  std::array<char, 2 * hash_bytes + 1> hash{};
  const int found = std::sscanf(text.c_str(), "scrypt$%2u$%2u$%2u$%32[0-9a-f]$%64[0-9a-f]", &out.cost.log_n, &out.cost.r,
                                &out.cost.p, salt.data(), hash.data());
  out.salt = salt.data();
  out.hash = hash.data();
  return found == 5 && out.cost.log_n > 0 && out.cost.log_n < 20 && out.hash.size() == 2 * hash_bytes;
}

}  // namespace

std::string make_verifier(const std::string& password) {
  const Cost cost;
  const std::string salt = to_hex(random_bytes(salt_bytes));
  Hash hash{};
  const bool derived = derive(password, salt, cost, hash);
  CONCLAVE_ASSERT(derived);
  return "scrypt$" + std::to_string(cost.log_n) + "$" + std::to_string(cost.r) + "$" + std::to_string(cost.p) + "$" + salt + "$" +
         to_hex(view_of(hash));
}

bool is_password_of(const std::string& verifier, const std::string& password) {
  Verifier known;
  const bool readable = read(verifier, known);
  if (!readable) known = {};
  Hash hash{};
  if (!derive(password, known.salt, known.cost, hash) || !readable) return false;
  const std::string found = to_hex(view_of(hash));
  return CRYPTO_memcmp(found.data(), known.hash.data(), found.size()) == 0;
}

PasswordDesk::PasswordDesk(std::function<void(engine::Event)> deliver)
    : deliver_(std::move(deliver)), secret_(random_bytes(hash_bytes)), thread_([this] { run(); }) {}

PasswordDesk::~PasswordDesk() {
  {
    const std::lock_guard lock(mutex_);
    stopped_ = true;
  }
  changed_.notify_one();
  thread_.join();
}

void PasswordDesk::check(std::uint64_t token, engine::PasswordCheck login) {
  add({token, std::move(login.verifier), std::move(login.password), true});
}

void PasswordDesk::make(std::uint64_t token, std::string password) { add({token, {}, std::move(password), false}); }

void PasswordDesk::add(Work work) {
  const std::uint64_t token = work.token;
  {
    const std::lock_guard lock(mutex_);
    if (waiting_.size() < waiting_max) {
      waiting_.push_back(std::move(work));
      changed_.notify_one();
      return;
    }
  }
  deliver_(engine::PasswordDone{token, Errc::overloaded, false, {}});
}

bool PasswordDesk::is_right(const Work& work) {
  const std::string code = sign(secret_, work.verifier + '\0' + work.password);
  if (known_.contains(code)) return true;
  if (!is_password_of(work.verifier, work.password)) return false;
  if (known_.size() >= known_max) known_.clear();
  known_.insert(code);
  return true;
}

void PasswordDesk::run() {
  ::pthread_setname_np(::pthread_self(), "passwords");
  std::unique_lock lock(mutex_);
  while (true) {
    changed_.wait(lock, [this] { return stopped_ || !waiting_.empty(); });
    if (stopped_) return;
    const Work work = std::move(waiting_.front());
    waiting_.pop_front();
    lock.unlock();
    engine::PasswordDone done{work.token, Errc::unauthenticated, true, {}};
    if (work.is_check) {
      done.ok = is_right(work);
    } else {
      done.verifier = make_verifier(work.password);
    }
    deliver_(std::move(done));
    lock.lock();
  }
}

std::string PasswordDesk::sign(ByteView key, ByteView text) const {
  Hash code{};
  unsigned length = 0;
  HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), reinterpret_cast<const unsigned char*>(text.data()), text.size(),
       code.data(), &length);
  return {reinterpret_cast<const char*>(code.data()), length};
}

}  // namespace conclave::app
