#include <absl/strings/ascii.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <algorithm>
#include <array>
#include <cctype>

#include "conclave/backup/key.hpp"
#include "conclave/backup/read_file.hpp"
#include "conclave/base/assert.hpp"
#include "conclave/base/hex.hpp"
#include "conclave/base/little_endian.hpp"
#include "conclave/base/text.hpp"

namespace conclave::backup {
namespace {

constexpr std::size_t key_bytes = 32;
constexpr std::size_t nonce_bytes = 12;
constexpr std::size_t key_file_bytes_max = 4096;

using Secret = std::array<unsigned char, key_bytes>;

const unsigned char* octets(ByteView bytes) { return reinterpret_cast<const unsigned char*>(bytes.data()); }
unsigned char* octets(std::string& bytes) { return reinterpret_cast<unsigned char*>(bytes.data()); }

std::string digits_of(const unsigned char* bytes, std::size_t count) {
  return to_hex({reinterpret_cast<const char*>(bytes), count});
}

/// Derives a secret with HMAC-SHA-256. Results for different purposes and texts reveal nothing about the key or each other.
Secret derived(const Secret& from, std::string_view purpose, ByteView text) {
  Secret secret{};
  unsigned size = 0;
  const std::string message = std::string(purpose) + ":" + std::string(text);
  const auto* const made =
      ::HMAC(::EVP_sha256(), from.data(), static_cast<int>(from.size()), octets(message), message.size(), secret.data(), &size);
  CONCLAVE_ASSERT(made != nullptr && size == key_bytes);
  return secret;
}

/// No nonce repeats under one key: each file has its own key, and each block its own offset.
class AesGcm final : public FileCipher {
 public:
  explicit AesGcm(const Secret& key) : key_(key) {}

  std::string encrypt(std::uint64_t offset, ByteView plain, ByteView shown) const override {
    const Context context = begin(offset, true);
    std::string encrypted(plain.size() + added_bytes, '\0');
    int size = 0, rest = 0;
    const bool done =
        add_shown(context, shown, true) &&
        ::EVP_EncryptUpdate(context.get(), octets(encrypted), &size, octets(plain), static_cast<int>(plain.size())) == 1 &&
        ::EVP_EncryptFinal_ex(context.get(), octets(encrypted) + size, &rest) == 1 &&
        ::EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_GCM_GET_TAG, added_bytes, octets(encrypted) + plain.size()) == 1;
    CONCLAVE_ASSERT(done);
    return encrypted;
  }

  Result<std::string> decrypt(std::uint64_t offset, ByteView encrypted, ByteView shown) const override {
    if (encrypted.size() < added_bytes) return fail(Errc::corruption, "an encrypted block is truncated");
    const Context context = begin(offset, false);
    std::string tag(encrypted.substr(encrypted.size() - added_bytes));
    encrypted.remove_suffix(added_bytes);
    std::string plain(encrypted.size(), '\0');
    int size = 0, rest = 0;
    const bool done =
        add_shown(context, shown, false) &&
        ::EVP_DecryptUpdate(context.get(), octets(plain), &size, octets(encrypted), static_cast<int>(encrypted.size())) == 1 &&
        ::EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_GCM_SET_TAG, added_bytes, octets(tag)) == 1 &&
        ::EVP_DecryptFinal_ex(context.get(), octets(plain) + size, &rest) == 1;
    if (!done) return fail(Errc::corruption, "an encrypted block failed authentication: the file was modified");
    return plain;
  }

 private:
  struct Freed {
    void operator()(EVP_CIPHER_CTX* context) const { ::EVP_CIPHER_CTX_free(context); }
  };
  using Context = std::unique_ptr<EVP_CIPHER_CTX, Freed>;

  [[nodiscard]] Context begin(std::uint64_t offset, bool encrypts) const {
    std::array<unsigned char, nonce_bytes> nonce{};
    store_little_endian(reinterpret_cast<char*>(nonce.data()), offset);
    Context context(::EVP_CIPHER_CTX_new());
    CONCLAVE_ASSERT(context != nullptr);
    CONCLAVE_ASSERT(::EVP_CipherInit_ex(context.get(), ::EVP_aes_256_gcm(), nullptr, key_.data(), nonce.data(), encrypts ? 1 : 0) ==
                    1);
    return context;
  }
  static bool add_shown(const Context& context, ByteView shown, bool encrypts) {
    int size = 0;
    if (shown.empty()) return true;
    const auto update = encrypts ? ::EVP_EncryptUpdate : ::EVP_DecryptUpdate;
    return update(context.get(), nullptr, &size, octets(shown), static_cast<int>(shown.size())) == 1;
  }

  Secret key_;
};

class FileKey final : public Key {
 public:
  explicit FileKey(const Secret& secret) : secret_(secret), name_(digits_of(derived(secret, "name", {}).data(), 8)) {}

  const std::string& name() const override { return name_; }
  std::string salt() const override {
    std::array<unsigned char, 16> random{};
    CONCLAVE_ASSERT(::RAND_bytes(random.data(), static_cast<int>(random.size())) == 1);
    return digits_of(random.data(), random.size());
  }
  std::unique_ptr<FileCipher> cipher(ByteView head) const override {
    return std::make_unique<AesGcm>(derived(secret_, "file", head));
  }

 private:
  Secret secret_;
  std::string name_;
};

}  // namespace

Result<std::unique_ptr<Key>> read_key_file(const std::filesystem::path& path) {
  const auto file = read_start(path, key_file_bytes_max + 1);
  if (!file) return fail(file.error());
  const auto no_key = [&] {
    return fail(Errc::invalid_argument,
                "invalid key file " + path.string() + ": expected 64 hexadecimal digits; create a key with `openssl rand -hex 32`");
  };
  const auto decoded = decode_text(*file, path.string());
  if (!decoded || file->size() > key_file_bytes_max) return no_key();
  const auto bytes = from_hex(absl::AsciiStrToLower(absl::StripAsciiWhitespace(*decoded)));
  if (!bytes || bytes->size() != key_bytes) return no_key();
  Secret secret{};
  std::ranges::copy(*bytes, secret.begin());
  return std::make_unique<FileKey>(secret);
}

}  // namespace conclave::backup
