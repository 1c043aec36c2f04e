#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <string>

#include "conclave/base/bytes.hpp"
#include "conclave/base/result.hpp"

namespace conclave::backup {

using Labels = std::map<std::string, std::string, std::less<>>;

/// Encrypts the blocks of one file independently.
class FileCipher {
 public:
  static constexpr std::size_t added_bytes = 16;  ///< to each block

  virtual ~FileCipher() = default;
  /// `offset` is the nonce and must be unique within the file. `shown` is authenticated but not encrypted.
  [[nodiscard]] virtual std::string encrypt(std::uint64_t offset, ByteView plain, ByteView shown) const = 0;
  /// Error: corruption, if authentication fails.
  [[nodiscard]] virtual Result<std::string> decrypt(std::uint64_t offset, ByteView encrypted, ByteView shown) const = 0;
};

/// An encryption key for backup files.
class Key {
 public:
  virtual ~Key() = default;
  /// A fingerprint that identifies the key without revealing it.
  [[nodiscard]] virtual const std::string& name() const = 0;
  /// Returns a new random salt.
  [[nodiscard]] virtual std::string salt() const = 0;
  /// Derives the file's cipher from its header `head`, which contains the salt and is thereby authenticated.
  [[nodiscard]] virtual std::unique_ptr<FileCipher> cipher(ByteView head) const = 0;
};

/// Reads a key of 64 hexadecimal digits. Each file of a backup is encrypted with AES-256-GCM under a key of its own, which is
/// derived from this one and the file's header. Errors name the file and say how to create a key.
[[nodiscard]] Result<std::unique_ptr<Key>> read_key_file(const std::filesystem::path& path);

}  // namespace conclave::backup
