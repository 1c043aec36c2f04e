#include "audit_log.hpp"

#include <fcntl.h>
#include <pthread.h>
#include <sys/stat.h>
#include <sys/syslog.h>
#include <systemd/sd-journal.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <utility>

#include "conclave/app/log.hpp"
#include "conclave/base/hex.hpp"
#include "conclave/base/text.hpp"

namespace conclave::app {
namespace {

using nlohmann::ordered_json;

constexpr const char* journal_socket = "/run/systemd/journal/socket";
constexpr mode_t owner_and_group = 0640;  // the audit log is confidential

Unexpected cannot(const std::string& what, int reason) { return fail(Errc::io_error, what + ": " + std::strerror(reason)); }

/// Appends lines to a file. A full file is renamed to FILE.1, FILE.1 to FILE.2, and so on.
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
    struct stat status{};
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
    std::error_code ignored;  // a missing file leaves a gap, which is filled next time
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

/// A JSON string cannot hold a key that is not UTF-8.
ordered_json key_json(const std::string& key) {
  for (std::string_view rest = key; !rest.empty();) {
    const Utf8Character next = first_character(rest);
    if (!next.valid) return {{"hex", to_hex(key)}};
    rest.remove_prefix(next.bytes);
  }
  return key;
}

ordered_json keys_json(const AuditRecord::Keys& keys) {
  if (!keys.is_range) return key_json(keys.begin);
  ordered_json range = {{"from", key_json(keys.begin)}};
  if (!keys.end.empty()) range["to"] = key_json(keys.end);
  return range;
}

AuditRecord record_of_loss(std::uint64_t lost) {
  AuditRecord record;
  record.operation = "audit";
  record.refused = std::to_string(lost) + " records could not be written";
  return record;
}

}  // namespace

std::string audit_line(const AuditRecord& record) {
  ordered_json line = {
      {"time", time_text(record.time)}, {"user", record.user}, {"address", record.address}, {"operation", record.operation}};
  if (!record.subject.empty()) line["subject"] = record.subject;
  line["keys"] = ordered_json::array();
  for (const AuditRecord::Keys& keys : record.keys) line["keys"].push_back(keys_json(keys));
  line["revision"] = record.revision;
  line["result"] = record.refused.empty() ? "done" : "refused";
  if (!record.refused.empty()) line["why"] = record.refused;
  return line.dump(-1, ' ', false, ordered_json::error_handler_t::replace) + "\n";
}

Result<std::unique_ptr<AuditLog>> AuditLog::open(Options options, LogSink& log) {
  std::unique_ptr<Target> target = std::make_unique<Journal>();
  if (options.file != "journald") target = std::make_unique<RotatingFile>(options);
  if (auto opened = target->reopen(); !opened.has_value()) return fail(opened.error());
  return std::unique_ptr<AuditLog>(new AuditLog(std::move(options), std::move(target), log));
}

AuditLog::AuditLog(Options options, std::unique_ptr<Target> target, LogSink& log)
    : options_(std::move(options)), target_(std::move(target)), log_(log), thread_([this] { run(); }) {}

AuditLog::~AuditLog() {
  {
    const std::scoped_lock lock(mutex_);
    ending_ = true;
  }
  changed_.notify_one();
  thread_.join();
}

void AuditLog::add(AuditRecord record) {
  if (record.refused.empty() && options_.left_out.contains(record.operation)) return;
  {
    const std::scoped_lock lock(mutex_);
    if (waiting_.size() >= options_.waiting_max) return static_cast<void>(++dropped_);
    waiting_.push_back(std::move(record));
    if (waiting_.size() > 1) return;  // the thread was woken for the first
  }
  changed_.notify_one();
}

void AuditLog::reopen() {
  {
    const std::scoped_lock lock(mutex_);
    reopen_requested_ = true;
  }
  changed_.notify_one();
}

std::uint64_t AuditLog::dropped() const {
  const std::scoped_lock lock(mutex_);
  return dropped_;
}

void AuditLog::run() {
  ::pthread_setname_np(::pthread_self(), "audit");
  for (bool ending = false; !ending;) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return ending_ || reopen_requested_ || !waiting_.empty(); });
    ending = ending_;
    const bool reopen_first = std::exchange(reopen_requested_, false);
    const std::vector<AuditRecord> records = std::exchange(waiting_, {});
    const std::uint64_t lost = dropped_ - std::exchange(dropped_reported_, dropped_);
    lock.unlock();
    if (reopen_first) {
      if (const auto opened = target_->reopen(); !opened.has_value())
        log_.error("the audit log cannot be opened again", {{"why", opened.error().message()}});
    }
    write(records, lost);
  }
}

void AuditLog::write(const std::vector<AuditRecord>& records, std::uint64_t lost) {
  std::vector<std::string> lines;
  lines.reserve(records.size() + 1);
  for (const AuditRecord& record : records) lines.push_back(audit_line(record));
  if (lost != 0) lines.push_back(audit_line(record_of_loss(lost)));
  if (lines.empty()) return;
  const auto written = target_->write(lines);
  if (!written.has_value()) {
    const std::scoped_lock lock(mutex_);
    dropped_ += records.size();
    dropped_reported_ -= lost;
  }
  if (written.has_value() == !failing_) return;
  failing_ = !failing_;
  if (failing_) {
    log_.error("the audit log is not written", {{"why", written.error().message()}});
  } else {
    log_.info("the audit log is written again");
  }
}

}  // namespace conclave::app
