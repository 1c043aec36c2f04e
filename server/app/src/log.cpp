#include "conclave/app/log.hpp"

#include <chrono>
#include <nlohmann/json.hpp>

#include "conclave/base/format.hpp"
#include "conclave/posix/queued_output.hpp"

namespace conclave::app {

std::string time_text(std::chrono::system_clock::time_point time) {
  return format_utc("{:%FT%TZ}", std::chrono::floor<std::chrono::microseconds>(time));
}

namespace {

bool is_plain(unsigned char c) { return c >= 0x20 && c < 0x7f && c != '"' && c != '\\'; }

/// One line of ASCII, whatever bytes came from outside. A byte that is not UTF-8 becomes U+FFFD.
std::string ascii_json(const nlohmann::ordered_json& value) {
  return value.dump(-1, ' ', true, nlohmann::ordered_json::error_handler_t::replace);
}

bool needs_quotes(std::string_view text) {
  if (text.empty()) return true;
  for (const char c : text) {
    if (!is_plain(static_cast<unsigned char>(c)) || c == ' ' || c == '=') return true;
  }
  return false;
}

nlohmann::ordered_json value_of(const LogField& field) {
  return std::visit([](const auto& value) { return nlohmann::ordered_json(value); }, field.value);
}

}  // namespace

StreamLog::StreamLog(std::FILE* stream, LogLevel lowest, LogFormat format, std::string member)
    : stream_(stream), lowest_(lowest), format_(format), member_(std::move(member)) {}

void StreamLog::write(LogLevel level, std::string_view event, std::initializer_list<LogField> fields) {
  if (!enabled(level)) return;
  const std::string time = time_text(std::chrono::system_clock::now());
  const std::string line =
      format_ == LogFormat::json ? json_line(time, level, member_, event, fields) : text_line(time, level, member_, event, fields);
  const std::scoped_lock lock(mutex_);
  std::fwrite(line.data(), 1, line.size(), stream_);
  std::fflush(stream_);
}

void queue_log_output(LogFormat format, const std::string& member) {
  posix::queue_standard_error([format, member](std::uint64_t lines) {
    const auto line_of = format == LogFormat::json ? json_line : text_line;
    return line_of(time_text(std::chrono::system_clock::now()), LogLevel::warning, member, "log lines dropped", {{"lines", lines}});
  });
  posix::queue_standard_output();
}

std::string text_line(std::string_view time, LogLevel level, std::string_view member, std::string_view event,
                      std::initializer_list<LogField> fields) {
  std::string line(time);
  line += ' ';
  line += name_of(level);
  line += ' ';
  line += member;
  line += ": ";
  line += event;
  for (const LogField& field : fields) {
    line += ' ';
    line += field.key;
    line += '=';
    const auto* text = std::get_if<std::string>(&field.value);
    line += text != nullptr && !needs_quotes(*text) ? *text : ascii_json(value_of(field));
  }
  line += '\n';
  return line;
}

std::string json_line(std::string_view time, LogLevel level, std::string_view member, std::string_view event,
                      std::initializer_list<LogField> fields) {
  nlohmann::ordered_json line = {{"time", time}, {"level", name_of(level)}, {"member", member}, {"event", event}};
  // Appended, not assigned: a field that is called "time" must not replace the line's own.
  auto& members = line.get_ref<nlohmann::ordered_json::object_t&>();
  for (const LogField& field : fields) members.emplace_back(std::string(field.key), value_of(field));
  return ascii_json(line) + '\n';
}

}  // namespace conclave::app
