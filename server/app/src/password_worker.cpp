#include "conclave/app/password_worker.hpp"

#include <crypt.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <pthread.h>

#include <array>
#include <chrono>
#include <cstdio>
#include <utility>

#include "conclave/base/assert.hpp"
#include "conclave/base/hex.hpp"
#include "conclave/codec/verifier.hpp"
#include "password_queue.hpp"

namespace conclave::app {
namespace {

constexpr std::size_t salt_bytes = 16;
constexpr std::size_t hash_bytes = 32;
constexpr std::uint64_t scrypt_memory_max = std::uint64_t{64} << 20;

/// Parameters of scrypt: they travel in the verifier, so a member can check one that has other parameters. These are the variant
/// for 16 MiB in OWASP's Password Storage Cheat Sheet.
struct Cost {
  unsigned log_n = 14;
  unsigned r = 8;
  unsigned p = 5;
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

/// bcrypt ignores the rest of a password.
constexpr std::size_t bcrypt_password_bytes_max = 72;
/// Four times etcd's default work, so that this hash is not an easier target than the scrypt hash beside it.
constexpr unsigned long bcrypt_cost = 12;

/// Hashes with the cost and salt in `setting`; empty on failure. Go computes every variant as libcrypt computes $2b$, whereas
/// libcrypt's $2a$ differs for some bytes above 127. A C string cannot hold a zero byte, and would match by its beginning.
std::string bcrypt_hash(const std::string& password, const std::string& setting) {
  const std::string used = password.substr(0, bcrypt_password_bytes_max);
  if (used.find('\0') != std::string::npos) return {};
  const auto memory = std::make_unique<crypt_data>();
  const char* const hash = crypt_rn(used.c_str(), ("$2b" + setting.substr(3)).c_str(), memory.get(), sizeof(crypt_data));
  return hash == nullptr ? std::string() : setting.substr(0, 3) + (hash + 3);
}

/// Empty if etcd would check only a part of the password.
std::string hash_for_etcd(const std::string& password) {
  if (password.size() > bcrypt_password_bytes_max) return {};
  const std::string salt = random_bytes(salt_bytes);
  std::array<char, CRYPT_GENSALT_OUTPUT_SIZE> setting{};
  const bool made = crypt_gensalt_rn("$2a$", bcrypt_cost, salt.data(), salt_bytes, setting.data(), setting.size()) != nullptr;
  return made ? bcrypt_hash(password, setting.data()) : std::string();
}

bool is_password_of_bcrypt(const std::string& verifier, const std::string& password) {
  const std::string found = bcrypt_hash(password, verifier);
  if (found.size() == verifier.size() && CRYPTO_memcmp(found.data(), verifier.data(), found.size()) == 0) return true;
  // At etcd's default cost, bcrypt takes about as long as one of scrypt's passes. The others make up the usual time.
  Cost rest;
  rest.p -= found.empty() ? 0U : 1U;
  Hash hash{};
  static_cast<void>(derive(password, {}, rest, hash));
  return false;
}

}  // namespace

std::string make_verifier(const std::string& password) {
  const Cost cost;
  const std::string salt = to_hex(random_bytes(salt_bytes));
  Hash hash{};
  const bool derived = derive(password, salt, cost, hash);
  CONCLAVE_ASSERT(derived);
  return "scrypt$" + std::to_string(cost.log_n) + "$" + std::to_string(cost.r) + "$" + std::to_string(cost.p) + "$" + salt + "$" +
         to_hex(view_of(hash)) + hash_for_etcd(password);
}

bool is_password_of(const std::string& verifier, const std::string& password) {
  if (codec::is_bcrypt_hash(verifier)) return is_password_of_bcrypt(verifier, password);
  Verifier known;
  const bool readable = read(verifier, known);
  if (!readable) known = {};
  Hash hash{};
  if (!derive(password, known.salt, known.cost, hash) || !readable) return false;
  const std::string found = to_hex(view_of(hash));
  if (CRYPTO_memcmp(found.data(), known.hash.data(), found.size()) == 0) return true;
  Cost rest;
  if (known.cost.p >= rest.p) return false;
  rest.p -= known.cost.p;
  static_cast<void>(derive(password, known.salt, rest, hash));
  return false;
}

PasswordWorker::PasswordWorker(std::function<void(engine::Event)> deliver)
    : deliver_(std::move(deliver)),
      queue_(std::make_unique<PasswordQueue>()),
      secret_(random_bytes(hash_bytes)),
      thread_([this] { run(); }) {}

PasswordWorker::~PasswordWorker() {
  {
    const std::lock_guard lock(mutex_);
    stopped_ = true;
  }
  changed_.notify_one();
  thread_.join();
}

void PasswordWorker::check(std::uint64_t token, engine::PasswordCheck login) {
  // Only the last part can have any length, so different logins cannot give the same text.
  std::string fingerprint = sign(secret_, sign(secret_, login.user) + sign(secret_, login.verifier) + login.password);
  const Instant now(std::chrono::steady_clock::now().time_since_epoch());
  std::unique_lock lock(mutex_);
  auto answers = queue_->add_check(token, std::move(fingerprint), std::move(login), now);
  lock.unlock();
  changed_.notify_one();
  deliver(std::move(answers));
}

void PasswordWorker::make(std::uint64_t token, std::string password) {
  std::unique_lock lock(mutex_);
  auto answers = queue_->add_make(token, std::move(password));
  lock.unlock();
  changed_.notify_one();
  deliver(std::move(answers));
}

void PasswordWorker::deliver(std::vector<engine::PasswordDone> answers) const {
  for (engine::PasswordDone& answer : answers) deliver_(std::move(answer));
}

void PasswordWorker::run() {
  ::pthread_setname_np(::pthread_self(), "passwords");
  std::unique_lock lock(mutex_);
  while (true) {
    changed_.wait(lock, [this] { return stopped_ || !queue_->empty(); });
    if (stopped_) return;
    const PasswordQueue::Job job = queue_->start();
    lock.unlock();
    const std::string made = job.verifier ? std::string() : make_verifier(job.password);
    const bool ok = !job.verifier || job.known_right || is_password_of(*job.verifier, job.password);
    lock.lock();
    auto answers = queue_->finish(ok, made);
    lock.unlock();
    deliver(std::move(answers));
    lock.lock();
  }
}

std::string PasswordWorker::sign(ByteView key, ByteView text) const {
  Hash code{};
  unsigned length = 0;
  HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), reinterpret_cast<const unsigned char*>(text.data()), text.size(),
       code.data(), &length);
  return {reinterpret_cast<const char*>(code.data()), length};
}

}  // namespace conclave::app
