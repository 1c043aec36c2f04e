#include "files.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <thread>
#include <utility>

#include "conclave/posix/read_file.hpp"
#include "conclave/program/atomic_file.hpp"
#include "conclave/program/input.hpp"

namespace conclave::locksmith::daemon {
namespace {

constexpr int lock_tries_max = 150;
constexpr std::chrono::milliseconds lock_pause{20};

Unexpected failed(const std::string& what) { return fail(Errc::io_error, what + ": " + std::strerror(errno)); }

}  // namespace

Result<StateDirectory> StateDirectory::open(const std::string& path) {
  std::error_code error;
  std::filesystem::create_directories(path, error);
  if (error) return fail(Errc::io_error, "cannot create directory " + path + ": " + error.message());
  const std::string lock = path + "/lock";
  const int file = ::open(lock.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (file < 0) return failed("cannot open " + lock);
  // The last child of a daemon that was killed may have it until it runs again.
  int tries = 0;
  while (flock(file, LOCK_EX | LOCK_NB) != 0) {
    if (++tries < lock_tries_max) {
      std::this_thread::sleep_for(lock_pause);
      continue;
    }
    close(file);
    return fail(Errc::already_exists, path + " is used by another locksmithd");
  }
  return StateDirectory(path, file);
}

StateDirectory::StateDirectory(StateDirectory&& other) noexcept
    : path_(std::move(other.path_)), lock_(std::exchange(other.lock_, -1)) {}
StateDirectory::~StateDirectory() {
  if (lock_ >= 0) close(lock_);
}

Result<void> StateDirectory::save(const std::string& journal) const { return program::write_atomically(journal_path(), journal); }

Result<std::optional<Journal>> StateDirectory::load() const {
  const auto file = posix::read_file(journal_path(), journal_bytes_max + 1);
  if (!file.opened && file.error == ENOENT) return std::optional<Journal>();
  if (file.error != 0)
    return fail(Errc::io_error, (file.opened ? "cannot read " : "cannot open ") + journal_path() + ": " + file.reason());
  auto journal = decode_journal(file.bytes);
  if (!journal)
    return fail(journal.error().code,
                journal_path() + ": " + journal.error().context +
                    "; remove the file to recover from the cluster's state (pre-reboot hooks will not be undone)");
  return std::optional<Journal>(std::move(*journal));
}

Result<void> StateDirectory::save_safeguards(const Safeguards& safeguards) const {
  return program::write_atomically(path_ + "/safeguards", encode(safeguards), {.mode = 0600});
}

Result<Safeguards> StateDirectory::load_safeguards() const {
  const std::string path = path_ + "/safeguards";
  if (std::error_code error; !std::filesystem::exists(path, error) && !error) return Safeguards{};
  const auto text = program::read_input(path, journal_bytes_max);
  if (!text) return fail(text.error());
  auto safeguards = decode_safeguards(*text);
  if (safeguards) return safeguards;
  return fail(Errc::corruption, path + ": " + safeguards.error().context + "; check that this machine may reboot, then remove the file");
}

}  // namespace conclave::locksmith::daemon
