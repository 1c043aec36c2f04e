#pragma once

#include <condition_variable>
#include <filesystem>
#include <functional>
#include <mutex>
#include <optional>

#include "conclave/backup/file_names.hpp"
#include "conclave/backup/key.hpp"
#include "conclave/location/uploader.hpp"
#include "written_log.hpp"

namespace conclave::restore_test {

inline constexpr TimelineId timeline{11};

/// A leader with a real uploader, whose log is written by the test.
class FakeLeader final : public uploader::Member, private LogSink {
 public:
  FakeLeader(WrittenLog& log, const std::filesystem::path& to);
  ~FakeLeader() override { stop(); }

  /// To be set before start(). The tuning is many times faster than the real one.
  Now look;
  uploader::Tuning tuning;
  Index first_kept;              ///< earlier entries are cut
  bool holds_copies = false;     ///< until allow_copies()
  std::optional<Index> flushed;  ///< later entries are applied but cannot be read yet; nothing: all can

  FakeLeader& start();
  void stop();
  void write(std::uint64_t entries);
  /// Each entry gets a segment of its own.
  void write_segments(std::uint64_t count);
  void allow_copies();
  void flush_up_to(std::optional<Index> index);
  /// Waits until the uploader has asked for the member's state a few more times.
  void await_polls();
  /// Writes the entries, loses the leadership, and waits until the uploader has noticed.
  void write_and_step_down(std::uint64_t entries);
  /// Writes the entries, asks the uploader to drain, and waits until it has.
  void write_and_drain(std::uint64_t entries);

  /// Waits for a report that `holds`, and returns it.
  Report await(const std::function<bool(const Report&)>& holds);
  void await_shipped();
  /// Everything is shipped, and a check that began after this call has found no fault.
  Report await_healthy();
  /// Returns the reason.
  std::string await_failing();
  /// Waits until the uploader has read the place back once more.
  void await_checks();
  /// The reasons of all warnings so far.
  [[nodiscard]] std::string warnings();

  Result<Now> now() override;
  void await_plan() override {}
  Result<std::vector<raft::EntryPtr>> log(Index from, std::size_t bytes) override;
  void report(std::optional<Report> report) override;
  void drained() override;
  Result<std::optional<Piece>> read_snapshot(std::uint64_t offset) override;
  void end_snapshot() override {}

 private:
  bool enabled(LogLevel level) const override { return level == LogLevel::warning; }
  void write(LogLevel level, std::string_view event, std::initializer_list<LogField> fields) override;
  void change(const std::function<void()>& what);
  void await_locked(const std::function<bool()>& holds);

  WrittenLog& log_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::uint64_t polls_ = 0;
  bool over_ = false;
  bool drained_ = false;
  std::optional<Report> report_;
  std::string warnings_;
  std::optional<uploader::Uploader> shipper_;
};

[[nodiscard]] backup::BackupFiles files_in(const std::filesystem::path& place);
/// All files with their content.
[[nodiscard]] std::map<std::string, std::string> content_of(const std::filesystem::path& place);
/// Changes one bit in place; the size stays.
void damage(const std::filesystem::path& file);
/// The file is replaced as a whole: nobody reads half a key.
std::unique_ptr<backup::Key> write_key(const std::filesystem::path& path, char digit);
/// A restore gives the newest state of `log`.
void check_newest(const WrittenLog& log, const std::filesystem::path& place, const backup::Key* key = nullptr);

}  // namespace conclave::restore_test
