#include "packed_file.hpp"

#include <minizip/unzip.h>
#include <unistd.h>
#include <zlib.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <fstream>
#include <functional>
#include <vector>

#include "mapped_file.hpp"

namespace conclave::restore {
namespace {

constexpr std::string_view gzip_magic = "\x1f\x8b\x08";
constexpr std::string_view zip_magic = "PK\x03";

std::string magic_of(const std::filesystem::path& path) {
  std::string magic(zip_magic.size(), '\0');
  std::error_code ignored;
  if (std::filesystem::is_regular_file(path, ignored)) std::ifstream(path, std::ios::binary).read(magic.data(), std::ssize(magic));
  return magic;
}

/// Not /tmp, which is often in memory.
std::string scratch_directory() {
  const char* const chosen = ::secure_getenv("TMPDIR");
  return chosen != nullptr && *chosen != '\0' ? chosen : "/var/tmp";
}

Unexpected cannot_unpack(int code) {
  return fail(code == ENOSPC ? Errc::no_space : Errc::io_error, "cannot unpack it in " + scratch_directory() + ": " +
                                                                    std::generic_category().message(code) +
                                                                    "; set TMPDIR to another directory");
}

Unexpected damaged_package() { return fail(Errc::corruption, "the compressed data is truncated, damaged or encrypted"); }

/// Leaves a tenth of the free space to the members that may run on this machine.
Result<void> unpack_to(std::FILE* out, const std::function<int(void*, unsigned)>& read) {
  std::error_code ignored;
  std::uintmax_t room = std::filesystem::space(scratch_directory(), ignored).available / 10 * 9;
  std::vector<char> buffer(std::size_t{1} << 20U);
  while (const int count = read(buffer.data(), static_cast<unsigned>(buffer.size()))) {
    if (count < 0) return damaged_package();
    const auto bytes = static_cast<std::size_t>(count);
    if (bytes > room) return cannot_unpack(ENOSPC);
    room -= bytes;
    if (std::fwrite(buffer.data(), 1, bytes, out) != bytes || std::fflush(out) != 0) return cannot_unpack(errno);
  }
  return {};
}

/// Not with gzread, which can take a truncated file for a whole one.
Result<void> unpack_gzip(const std::string& path, std::FILE* out) {
  auto file = MappedFile::open(path);
  if (!file) return fail(file.error());
  ByteView rest = (*file)->bytes();
  z_stream stream{};
  constexpr int gzip_header = 16;
  if (inflateInit2(&stream, MAX_WBITS + gzip_header) != Z_OK) return cannot_unpack(ENOMEM);
  const std::unique_ptr<z_stream, decltype(&inflateEnd)> end(&stream, inflateEnd);
  int status = Z_OK;
  const auto done = unpack_to(out, [&](void* buffer, unsigned size) {
    stream.next_out = static_cast<Bytef*>(buffer);
    stream.avail_out = size;
    while (stream.avail_out == size) {
      // Like gzip, it ignores padding. One byte decides, because a cut may fall within the next member's magic.
      if (status == Z_STREAM_END && !rest.starts_with(gzip_magic.front())) break;
      if (status == Z_STREAM_END) inflateReset(&stream);
      const auto given = static_cast<unsigned>(std::min<std::size_t>(rest.size(), size));
      stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(rest.data()));  // zlib only reads it
      stream.avail_in = given;
      status = inflate(&stream, Z_NO_FLUSH);
      if (status != Z_OK && status != Z_STREAM_END) return -1;
      rest.remove_prefix(given - stream.avail_in);
    }
    return static_cast<int>(size - stream.avail_out);
  });
  const auto same = (*file)->check_unchanged();
  return same ? done : same;
}

/// RKE packs the state of its cluster beside the snapshot.
Result<void> unpack_zip(const std::string& path, std::FILE* out) {
  const std::unique_ptr<void, decltype(&unzClose)> zip(unzOpen64(path.c_str()), unzClose);
  if (zip == nullptr) return damaged_package();
  std::vector<std::string> names;
  for (int at = unzGoToFirstFile(zip.get()); at != UNZ_END_OF_LIST_OF_FILE && names.size() < 2; at = unzGoToNextFile(zip.get())) {
    std::array<char, 4096> text{};
    if (at != UNZ_OK || unzGetCurrentFileInfo64(zip.get(), nullptr, text.data(), text.size() - 1, nullptr, 0, nullptr, 0) != UNZ_OK)
      return damaged_package();
    const std::string name = text.data();
    if (!name.ends_with('/') && !name.ends_with(".rkestate") && !name.starts_with("__MACOSX/")) names.push_back(name);
  }
  if (names.size() != 1)
    return fail(Errc::invalid_argument,
                names.empty() ? "it holds no snapshot" : "it holds several files; unpack it, and name the snapshot");
  if (unzLocateFile(zip.get(), names.front().c_str(), 1) != UNZ_OK || unzOpenCurrentFile(zip.get()) != UNZ_OK)
    return damaged_package();
  if (auto done = unpack_to(out, std::bind_front(unzReadCurrentFile, zip.get())); !done) return done;
  return unzCloseCurrentFile(zip.get()) == UNZ_OK ? Result<void>() : damaged_package();  // it compares the checksum
}

bool is_tar(std::FILE* file) {
  constexpr ::off_t magic_offset = 257;
  std::string magic(5, '\0');
  return ::pread(::fileno(file), magic.data(), magic.size(), magic_offset) > 0 && magic == "ustar";
}

}  // namespace

bool is_packed(const std::filesystem::path& path) {
  const std::string magic = magic_of(path);
  return magic == gzip_magic || magic == zip_magic;
}

Result<UnpackedFile> UnpackedFile::of(const std::string& packed) {
  const auto named = [&](const Error& why) { return fail(why.code, packed + ": " + why.context); };
  std::string name = scratch_directory() + "/conclave-restore-XXXXXX";
  const int descriptor = ::mkstemp(name.data());
  std::FILE* const out = descriptor < 0 || ::unlink(name.c_str()) != 0 ? nullptr : ::fdopen(descriptor, "w");
  if (out == nullptr) return named(Result<void>(cannot_unpack(errno)).error());
  UnpackedFile unpacked;
  unpacked.file_.reset(out, [](std::FILE* file) { std::fclose(file); });
  if (auto done = magic_of(packed) == zip_magic ? unpack_zip(packed, out) : unpack_gzip(packed, out); !done)
    return named(done.error());
  if (is_tar(out) || is_packed(unpacked.path()))
    return named({Errc::invalid_argument, "it holds another archive; unpack it, and name the snapshot"});
  return unpacked;
}

std::string UnpackedFile::path() const { return "/proc/self/fd/" + std::to_string(::fileno(file_.get())); }

}  // namespace conclave::restore
