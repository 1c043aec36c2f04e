#include "conclave/backup/times.hpp"

#include <cstdlib>
#include <ctime>
#include <optional>

#include "conclave/test/catch.hpp"

namespace {

/// Makes the local time that of central Europe, by a rule that needs no zone files.
class CentralEurope {
 public:
  CentralEurope() {
    if (const char* zone = std::getenv("TZ")) before_ = zone;
    ::setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
  }
  ~CentralEurope() {
    before_ ? ::setenv("TZ", before_->c_str(), 1) : ::unsetenv("TZ");
    ::tzset();
  }
  CentralEurope(const CentralEurope&) = delete;
  CentralEurope& operator=(const CentralEurope&) = delete;

 private:
  std::optional<std::string> before_;
};

/// The time in UTC, or the error. It is 2026-03-01T12:40:05Z.
std::string time_read_from(const std::string& text) {
  const auto time = conclave::backup::parse_time(text, conclave::backup::TimeOfDay(std::chrono::seconds(1'772'368'805)));
  return time ? conclave::backup::text_of_time(*time) : time.error().context;
}

}  // namespace

TEST_CASE("a time is read as people, date, systemd and the member's log write it") {
  const CentralEurope zone;
  for (const char* text : {"2026-03-01T12:30:05Z", "2026-03-01t12:30:05z", "2026-03-01T12:30:05+00:00", "2026-03-01T07:00:05-05:30",
                           "2026-03-01 14:30:05 +0200", "2026-03-01T14:30:05+02", "2026-03-01 12:30:05 UTC", "2026-03-01 13:30:05",
                           " 2026-03-01T13:30:05\r\n", "20260301T123005Z", "Sun 2026-03-01 13:30:05 CET",
                           "Sun Mar  1 12:30:05 UTC 2026", "Sun, 01 Mar 2026 13:30:05 +0100", "@1772368205", "10m", "600s ago"}) {
    CAPTURE(text);
    CHECK(time_read_from(text) == "2026-03-01T12:30:05Z");
  }
  CHECK(time_read_from("2026-03-01T12:30:05.5Z") == "2026-03-01T12:30:05.500Z");
  CHECK(time_read_from("2026-03-01T12:30:05.012999Z") == "2026-03-01T12:30:05.012Z");
  CHECK(time_read_from("2026-03-01T12:30:05,123456789+00:00") == "2026-03-01T12:30:05.123Z");
  CHECK(time_read_from("2026-07-01 12:30") == "2026-07-01T10:30:00Z");
  CHECK(time_read_from("2026-03-01T12:30Z") == "2026-03-01T12:30:00Z");
  CHECK(time_read_from("2026-03-01") == "2026-02-28T23:00:00Z");
  CHECK(time_read_from("2026-10-25 02:30 CEST") == "2026-10-25T00:30:00Z");
  CHECK(time_read_from("2026-10-25 02:30 CET") == "2026-10-25T01:30:00Z");
  CHECK(time_read_from("now") == "2026-03-01T12:40:05Z");
}

TEST_CASE("a time that is ambiguous or does not exist is refused with the reason") {
  const CentralEurope zone;
  const auto [text, reason] = GENERATE(table<std::string, std::string>({{"", "invalid time"},
                                                                        {"812", "invalid time"},
                                                                        {"12:30", "invalid time"},
                                                                        {"01/02/2026 12:30", "invalid time"},
                                                                        {"@99999999999999999", "invalid time"},
                                                                        {"2026-03-01T25:00:00Z", "invalid time"},
                                                                        {"26-03-01 12:30", "four digits"},
                                                                        {"2026-02-30T12:00:00Z", "not a valid date"},
                                                                        {"2026-03-29 02:30", "because of a clock change"},
                                                                        {"2026-10-25 02:30", "occurs twice"},
                                                                        {"2026-03-01 12:30 PM", "neither UTC nor"},
                                                                        {"2026-03-01 12:30:05 EST", "neither UTC nor"}}));
  CAPTURE(text, time_read_from(text));
  CHECK(time_read_from(text).find(reason) != std::string::npos);
}
