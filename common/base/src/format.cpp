#include "conclave/base/format.hpp"

namespace conclave {

std::string format_arguments(std::string_view pattern, std::format_args arguments) { return std::vformat(pattern, arguments); }

template <class Precision>
std::string format_utc(std::string_view pattern, std::chrono::sys_time<Precision> time) {
  return format_arguments(pattern, std::make_format_args(time));
}
template std::string format_utc(std::string_view, std::chrono::sys_time<std::chrono::seconds>);
template std::string format_utc(std::string_view, std::chrono::sys_time<std::chrono::milliseconds>);
template std::string format_utc(std::string_view, std::chrono::sys_time<std::chrono::microseconds>);

std::string format_utc(std::string_view pattern, std::int64_t millis_since_1970) {
  const std::chrono::sys_time<std::chrono::milliseconds> time(std::chrono::milliseconds{millis_since_1970});
  return format_utc(pattern, std::chrono::floor<std::chrono::seconds>(time));
}

}  // namespace conclave
