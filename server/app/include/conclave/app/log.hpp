#pragma once

#include <chrono>
#include <cstdio>
#include <mutex>
#include <string>

#include "conclave/app/option_types.hpp"
#include "conclave/base/log_sink.hpp"

namespace conclave::app {

/// One line for each event, written whole: as text for people or as JSON for machines. Thread-safe.
class StreamLog final : public LogSink {
 public:
  /// `stream` outlives the log. `member` is in every line.
  StreamLog(std::FILE* stream, LogLevel lowest, LogFormat format, std::string member);

  [[nodiscard]] bool enabled(LogLevel level) const override { return level >= lowest_; }
  void write(LogLevel level, std::string_view event, std::initializer_list<LogField> fields) override;

 private:
  std::FILE* stream_;
  LogLevel lowest_;
  LogFormat format_;
  std::string member_;
  std::mutex mutex_;  // keeps lines whole
};

/// Keeps writes to `stderr` and `stdout` from blocking (conclave/posix/queued_output.hpp). Call it before a log is made of them.
void queue_log_output(LogFormat format, const std::string& member);

/// RFC 3339, with microseconds.
[[nodiscard]] std::string time_text(std::chrono::system_clock::time_point time);
/// The lines themselves; `time` is such a text.
[[nodiscard]] std::string text_line(std::string_view time, LogLevel level, std::string_view member, std::string_view event,
                                    std::initializer_list<LogField> fields);
[[nodiscard]] std::string json_line(std::string_view time, LogLevel level, std::string_view member, std::string_view event,
                                    std::initializer_list<LogField> fields);

}  // namespace conclave::app
