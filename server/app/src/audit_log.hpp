#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "conclave/base/log_sink.hpp"
#include "conclave/base/result.hpp"

namespace conclave::app {

/// One change or rejected request. It deliberately has no field for values or passwords.
struct AuditRecord {
  struct Keys {
    std::string begin;
    std::string end;        ///< not included; empty: there is none
    bool is_range = false;  ///< else it is just `begin`
  };
  std::chrono::system_clock::time_point time = std::chrono::system_clock::now();
  std::string user;       ///< empty: the client is anonymous
  std::string address;    ///< of the client
  std::string operation;  ///< "put", "user add"
  std::string subject{};  ///< the user, role or member that is changed
  std::vector<Keys> keys;
  std::uint64_t revision = 0;  ///< of the store after a change; zero: nothing was changed
  std::string refused;         ///< the error; empty: the request succeeded
};
/// The record as a line of JSON, with its newline. A key that is not UTF-8 is an object with its bytes in `hex`.
[[nodiscard]] std::string audit_line(const AuditRecord& record);

/// Writes one line of JSON for each change and rejected request, to a file or to systemd's journal. It has its own thread, so
/// callers never block. If that falls behind, records are dropped and a line says how many.
class AuditLog {
 public:
  struct Options {
    std::string file;                              ///< "journald": the journal
    std::uint64_t file_bytes_max = 100ULL << 20U;  ///< then the file becomes FILE.1, FILE.1 becomes FILE.2, and so on
    std::size_t old_files_max = 9;
    std::size_t waiting_max = 10'000;  ///< records
    std::set<std::string> left_out{};  ///< operations that are written only if they were refused
  };
  /// Fails if the file cannot be written. `log` is thread-safe, outlives this, and gets later write errors.
  [[nodiscard]] static Result<std::unique_ptr<AuditLog>> open(Options options, LogSink& log);
  /// Writes the queued records first.
  ~AuditLog();
  AuditLog(const AuditLog&) = delete;
  AuditLog& operator=(const AuditLog&) = delete;

  /// From any thread.
  void add(AuditRecord record);
  /// Reopens the file after an external rotation. From any thread.
  void reopen();
  /// Records that were not written, since the start.
  [[nodiscard]] std::uint64_t dropped() const;

  /// The destination of the lines. Only the writer thread uses it.
  class Target {
   public:
    virtual ~Target() = default;
    /// Whole lines.
    [[nodiscard]] virtual Result<void> write(const std::vector<std::string>& lines) = 0;
    [[nodiscard]] virtual Result<void> reopen() = 0;
  };

 private:
  AuditLog(Options options, std::unique_ptr<Target> target, LogSink& log);
  void run();
  void write(const std::vector<AuditRecord>& records, std::uint64_t lost);

  Options options_;
  std::unique_ptr<Target> target_;  // the thread's
  LogSink& log_;
  bool failing_ = false;  // the thread's: the error was logged
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  // Guarded by mutex_:
  std::vector<AuditRecord> waiting_;
  std::uint64_t dropped_ = 0;
  std::uint64_t dropped_reported_ = 0;
  bool reopen_requested_ = false;
  bool ending_ = false;
  std::thread thread_;
};

}  // namespace conclave::app
