#include "conclave/credentials.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

#include "conclave/base/text.hpp"
#include "conclave/posix/read_file.hpp"

namespace conclave {
namespace {

constexpr std::size_t password_file_bytes_max = 4096;

/// Spaces may be part of a password, so its own line is taken as it is. Blank lines around it are dropped.
Result<std::string> only_line_of(std::string_view text, const std::string& path) {
  std::vector<std::string_view> lines;
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    if (!line.empty()) lines.push_back(line);
    text.remove_prefix(std::min(text.size(), line.size() + 1));
  }
  if (lines.size() > 1) std::erase_if(lines, [](std::string_view line) { return line.find_first_not_of(" \t") == line.npos; });
  if (lines.empty()) return fail(Errc::invalid_argument, "the password file " + path + " is empty");
  if (lines.size() > 1)
    return fail(Errc::invalid_argument, "the password file " + path + " has several lines; it must contain only the password");
  return std::string(lines.front());
}

Result<std::string> read_password_now(const std::string& path) {
  const auto file = posix::read_file(path, password_file_bytes_max + 1);
  if (file.error != 0) return fail(Errc::io_error, "cannot read the password file " + path + ": " + file.reason());
  if (file.bytes.size() > password_file_bytes_max)
    return fail(Errc::invalid_argument, "the password file " + path + " is longer than 4096 bytes");
  const auto text = decode_text(file.bytes, path);
  if (!text) return text;
  return only_line_of(*text, path);
}

/// A pipe gives its content once to the whole process, but every client reads the password for each login. So this is the one place
/// where the library keeps process-wide state.
Result<std::string> read_password_once(const std::string& path, ::ino_t inode) {
  static std::mutex mutex;
  static std::map<std::pair<std::string, ::ino_t>, std::string> known;
  const std::scoped_lock lock(mutex);
  if (const auto found = known.find({path, inode}); found != known.end()) return found->second;
  auto password = read_password_now(path);
  if (password) known[{path, inode}] = *password;
  return password;
}

}  // namespace

Result<std::string> read_password(const std::string& path) {
  struct ::stat status{};
  const bool is_stream = ::stat(path.c_str(), &status) == 0 && (S_ISFIFO(status.st_mode) || S_ISCHR(status.st_mode));
  return is_stream ? read_password_once(path, status.st_ino) : read_password_now(path);
}

std::function<Result<std::string>()> password_source(const Credentials& from) {
  if (!from.password_file.empty()) return [file = from.password_file] { return read_password(file); };
  return [password = from.password] { return Result<std::string>(password); };
}

}  // namespace conclave
