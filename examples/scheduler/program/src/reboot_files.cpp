#include "reboot_files.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <nlohmann/json.hpp>

#include "conclave/base/assert.hpp"
#include "conclave/json/parse.hpp"
#include "conclave/posix/read_file.hpp"
#include "conclave/program/atomic_file.hpp"
#include "run_files.hpp"

namespace conclave::scheduler {
namespace {

constexpr const char* reboot_status_name = "reboot-status";
constexpr std::size_t reboot_word_bytes_max = 64;
constexpr std::size_t reboot_status_bytes_max = std::size_t{1} << 20U;

std::string read_without_link(const std::filesystem::path& path, std::size_t bytes_max) {
  return posix::read_file(path, bytes_max, O_NOFOLLOW | O_NONBLOCK).bytes;
}

}  // namespace

Result<void> write_reboot_file(const std::filesystem::path& path, const std::string& word) {
  CONCLAVE_ASSERT(!word.empty());
  CONCLAVE_ASSERT(word.size() <= reboot_word_bytes_max);
  // A unique temporary name is created exclusively, so it cannot be a link that somebody has prepared.
  auto file = program::AtomicFile::create(path, {.suffix = ""});
  if (!file) return fail(file.error());
  if (::fchmod(file->descriptor(), 0644) != 0) return fail(Errc::io_error, path.string() + ": " + std::strerror(errno));
  if (auto appended = file->append(word); !appended) return appended;
  return file->commit();
}

Result<void> remove_reboot_file(const std::filesystem::path& path) {
  if (::unlink(path.c_str()) != 0 && errno != ENOENT) return fail(Errc::io_error, path.string() + ": " + std::strerror(errno));
  return {};
}

std::string read_reboot_file(const std::filesystem::path& path) { return read_without_link(path, reboot_word_bytes_max); }

Result<void> write_reboot_status(const std::filesystem::path& state, const RebootStatus& status) {
  const nlohmann::json json{{"request", status.request}, {"registered", status.registered}, {"jobs", status.jobs}};
  return write_whole(state / reboot_status_name, json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace));
}

std::optional<RebootStatus> read_reboot_status(const std::filesystem::path& state) {
  try {
    const auto json = parse_json<nlohmann::json>(read_without_link(state / reboot_status_name, reboot_status_bytes_max));
    return RebootStatus{json.at("request").get<std::string>(), json.at("registered").get<bool>(),
                        json.at("jobs").get<std::vector<std::string>>()};
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
}

}  // namespace conclave::scheduler
