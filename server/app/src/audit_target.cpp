#include "audit_target.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/syslog.h>
#include <systemd/sd-journal.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <utility>

namespace conclave::app {
namespace {

constexpr const char* journal_socket = "/run/systemd/journal/socket";
constexpr mode_t owner_and_group = 0640;  // who did what is not for everybody

Unexpected cannot(const std::string& what, int reason) { return fail(Errc::io_error, what + ": " + std::strerror(reason)); }

/// A file to which lines are appended. One that has its size gets a number behind its name, the older ones the next.
class RotatingFile final : public AuditLog::Target {
 public:
  explicit RotatingFile(const AuditLog::Options& options)
      : path_(options.file), bytes_max_(options.file_bytes_max), old_files_max_(options.old_files_max) {}
  ~RotatingFile() override { end(); }
  RotatingFile(const RotatingFile&) = delete;
  RotatingFile& operator=(const RotatingFile&) = delete;

  Result<void> reopen() override {
    end();
    descriptor_ = ::open(path_.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, owner_and_group);
    struct stat status {};
    if (descriptor_ < 0 || ::fstat(descriptor_, &status) != 0) return cannot("cannot write the audit log " + path_, errno);
    bytes_ = static_cast<std::uint64_t>(status.st_size);
    return {};
  }

  Result<void> write(const std::vector<std::string>& lines) override {
    std::string together;
    for (const std::string& line : lines) {
      if (bytes_ + together.size() + line.size() > bytes_max_ && bytes_ + together.size() > 0) {
        if (auto written = append(std::exchange(together, {})); !written.has_value()) return written;
        if (auto rotated = rotate(); !rotated.has_value()) return rotated;
      }
      together += line;
    }
    return append(together);
  }

 private:
  void end() {
    if (descriptor_ >= 0) ::close(std::exchange(descriptor_, -1));
  }

  Result<void> append(std::string_view text) {
    if (descriptor_ < 0) {
      if (auto opened = reopen(); !opened.has_value()) return opened;
    }
    while (!text.empty()) {
      const ssize_t written = ::write(descriptor_, text.data(), text.size());
      if (written < 0 && errno == EINTR) continue;
      if (written <= 0) return cannot("cannot write the audit log " + path_, errno);
      text.remove_prefix(static_cast<std::size_t>(written));
      bytes_ += static_cast<std::uint64_t>(written);
    }
    return {};
  }

  [[nodiscard]] std::string numbered(std::size_t number) const {
    return number == 0 ? path_ : path_ + "." + std::to_string(number);
  }

  Result<void> rotate() {
    std::error_code ignored;  // one that is missing leaves a gap, which is filled next time
    if (old_files_max_ == 0) std::filesystem::remove(path_, ignored);
    for (std::size_t number = old_files_max_; number > 0; --number)
      std::filesystem::rename(numbered(number - 1), numbered(number), ignored);
    return reopen();
  }

  std::string path_;
  std::uint64_t bytes_max_;
  std::size_t old_files_max_;
  int descriptor_ = -1;
  std::uint64_t bytes_ = 0;
};

class Journal final : public AuditLog::Target {
 public:
  /// sd_journal_send() reports success where no journal runs.
  Result<void> reopen() override {
    if (::access(journal_socket, W_OK) == 0) return {};
    return cannot(std::string("cannot write the audit log to the journal at ") + journal_socket, errno);
  }

  Result<void> write(const std::vector<std::string>& lines) override {
    if (auto there = reopen(); !there.has_value()) return there;
    for (const std::string& line : lines) {
      const int length = static_cast<int>(line.size() - 1);  // without the newline
      const int sent = sd_journal_send("MESSAGE=%.*s", length, line.c_str(), "PRIORITY=%i", LOG_NOTICE,
                                       "SYSLOG_IDENTIFIER=conclave-audit", nullptr);
      if (sent < 0) return cannot("cannot send the audit log to the journal", -sent);
    }
    return {};
  }
};

}  // namespace

Result<std::unique_ptr<AuditLog::Target>> open_audit_target(const AuditLog::Options& options) {
  std::unique_ptr<AuditLog::Target> target = std::make_unique<Journal>();
  if (options.file != "journald") target = std::make_unique<RotatingFile>(options);
  if (auto opened = target->reopen(); !opened.has_value()) return fail(opened.error());
  return target;
}

}  // namespace conclave::app
