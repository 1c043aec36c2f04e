#include "conclave/base/utc_text.hpp"

#include <chrono>

namespace conclave {

std::string utc_text(std::int64_t millis_since_1970, char separator) {
  const std::chrono::sys_time<std::chrono::milliseconds> time{std::chrono::milliseconds(millis_since_1970)};
  const auto day = std::chrono::floor<std::chrono::days>(time);
  const std::chrono::year_month_day date(day);
  const std::chrono::hh_mm_ss clock(time - day);
  const auto padded = [](std::int64_t number, std::size_t width = 2) {
    std::string text = std::to_string(number);
    return text.size() < width ? text.insert(number < 0 ? 1 : 0, width - text.size(), '0') : text;
  };
  return padded(int{date.year()}, 4) + '-' + padded(unsigned{date.month()}) + '-' + padded(unsigned{date.day()}) + separator +
         padded(clock.hours().count()) + ':' + padded(clock.minutes().count()) + ':' + padded(clock.seconds().count());
}

}  // namespace conclave
