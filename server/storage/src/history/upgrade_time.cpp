#include "upgrade_time.hpp"

#include <string>

#include "conclave/base/crc32c.hpp"
#include "conclave/base/little_endian.hpp"
#include "file.hpp"

namespace conclave::storage {
namespace {

std::string encode_upgrade_time(std::int64_t millis) {
  std::string bytes;
  put_little_endian(bytes, static_cast<std::uint64_t>(millis));
  put_little_endian(bytes, crc32c(bytes));
  return bytes;
}

}  // namespace

/// The file lies in `db`, because 0.6.0 takes any other new name for a file of the operator.
std::int64_t note_upgrade_time(const std::filesystem::path& root, std::int64_t now_millis) {
  const auto path = root / "db" / "UPGRADED";
  if (const std::string stored = read_file(path).value_or(""); stored.size() >= sizeof(std::uint64_t)) {
    const auto millis = static_cast<std::int64_t>(get_little_endian<std::uint64_t>(stored, 0));
    if (stored == encode_upgrade_time(millis)) return millis;
  }
  if (const auto file = File::open(path, File::Mode::create_empty))
    static_cast<void>(file->write_at(0, encode_upgrade_time(now_millis)));
  return now_millis;
}

}  // namespace conclave::storage
