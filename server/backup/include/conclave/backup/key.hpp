#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "conclave/base/bytes.hpp"
#include "conclave/base/result.hpp"

namespace conclave::backup {

using Labels = std::map<std::string, std::string, std::less<>>;

/// Encrypts the parts of one file, each for itself.
class FileCipher {
 public:
  static constexpr std::size_t added_bytes = 16;  ///< to each part

  virtual ~FileCipher() = default;
  /// `place` never comes twice in a file. `shown` stays readable elsewhere and is vouched for.
  [[nodiscard]] virtual std::string seal(std::uint64_t place, ByteView plain, ByteView shown) const = 0;
  /// Error: corruption, if anything of it is not what was sealed.
  [[nodiscard]] virtual Result<std::string> open(std::uint64_t place, ByteView sealed, ByteView shown) const = 0;
};

/// What encrypts the files of backups.
class Key {
 public:
  virtual ~Key() = default;
  /// Tells keys apart and nothing of what they are.
  [[nodiscard]] virtual const std::string& name() const = 0;
  /// Different ones each time.
  [[nodiscard]] virtual std::string salt() const = 0;
  /// `head` begins the file, has its salt, and is vouched for with every part.
  [[nodiscard]] virtual std::unique_ptr<FileCipher> cipher(ByteView head) const = 0;
};

}  // namespace conclave::backup
