#include "conclave/base/format.hpp"

#include "conclave/base/percent.hpp"
#include "conclave/test/catch.hpp"

using conclave::format_utc;
using conclave::percent_encode;

TEST_CASE("a time is rounded down, and has the decimals of its type") {
  CHECK(format_utc("{:%FT%TZ}", 951'782'400'999) == "2000-02-29T00:00:00Z");
  CHECK(format_utc("{:%FT%TZ}", -1) == "1969-12-31T23:59:59Z");
  CHECK(format_utc("{:%T}", std::chrono::sys_time<std::chrono::milliseconds>(std::chrono::milliseconds(50))) == "00:00:00.050");
}

TEST_CASE("percent-encoding leaves only printable characters that are not reserved") {
  CHECK(percent_encode("a b/~%\n\x7f\xc3", "") == "a b/~%25%0A%7F%C3");
  CHECK(percent_encode("a b/\xc3", " /", conclave::HexCase::lower) == "a%20b%2f%c3");
}
