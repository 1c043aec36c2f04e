#include "conclave/backup/etcd_file.hpp"

#include <openssl/evp.h>

#include <array>

#include "conclave/backup/read_file.hpp"

namespace conclave::backup {

bool is_etcd_file(const std::filesystem::path& path) {
  constexpr std::size_t page_header_bytes = 16;
  constexpr ByteView bolt_magic = "\xED\xDA\x0C\xED";
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(path, ignored)) return false;
  const auto start = read_start(path, page_header_bytes + bolt_magic.size());
  return start && start->size() > page_header_bytes && ByteView(*start).substr(page_header_bytes) == bolt_magic;
}

ByteView etcd_pages(ByteView file) {
  constexpr std::size_t page_multiple = 512;
  return file.substr(0, file.size() - file.size() % page_multiple);
}

Result<ByteView> without_etcd_checksum(ByteView file) {
  const ByteView database = etcd_pages(file);
  std::array<unsigned char, 32> sum{};
  if (file.size() == database.size()) return file;
  if (file.size() != database.size() + sum.size())
    return fail(Errc::corruption, "the file is truncated: it ends neither with a whole page nor with a checksum");
  if (EVP_Digest(database.data(), database.size(), sum.data(), nullptr, EVP_sha256(), nullptr) != 1)
    return fail(Errc::internal, "cannot compute SHA-256");
  if (file.substr(database.size()) != ByteView(reinterpret_cast<const char*>(sum.data()), sum.size()))
    return fail(Errc::corruption, "the SHA-256 checksum at the end of the file does not match");
  return database;
}

}  // namespace conclave::backup
