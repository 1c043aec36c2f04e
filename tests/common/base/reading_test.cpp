// How all programs read what people and files say: durations, base64, numbers in bytes.
#include "conclave/base/base64.hpp"
#include "conclave/base/duration_text.hpp"
#include "conclave/base/limit.hpp"
#include "conclave/base/little_endian.hpp"
#include "conclave/base/prng.hpp"
#include "conclave/test/catch.hpp"

namespace conclave {
namespace {

using namespace std::chrono_literals;

TEST_CASE("a duration may be seconds, numbers with units, or a clock") {
  const std::vector<std::pair<const char*, milliseconds>> good = {{"0", 0ms},
                                                                  {"90", 90s},
                                                                  {"1.5", 1500ms},
                                                                  {"0.0625", 62ms},
                                                                  {"250ms", 250ms},
                                                                  {"1h30m", 90min},
                                                                  {"2d", 48h},
                                                                  {"2.25h", 135min},
                                                                  {"0.1s", 100ms},
                                                                  {"45min", 45min},
                                                                  {"3H 5m", 185min},
                                                                  {"2 days 1 hour", 49h},
                                                                  {"2w", 336h},
                                                                  {"1d1h1m1s1ms", 25h + 61s + 1ms},
                                                                  {"01:30:00", 90min},
                                                                  {"1:30", 90min},
                                                                  {"1-12:00:00", 36h},
                                                                  {"2-0:1", 48h + 1min},
                                                                  {"73000d", 73'000 * 24h},
                                                                  {"5000000000", 5'000'000'000s}};
  for (const auto& [text, span] : good) {
    INFO(text);
    const auto read = parse_duration(text);
    CHECK((read ? read->count() : -1) == span.count());
  }
  for (const char* const text : {"",
                                 "h",
                                 "soon",
                                 "1x",
                                 "1m1h",
                                 "1h1h",
                                 "-1s",
                                 "-5",
                                 "1 30m",
                                 "1h 30",
                                 "1M",
                                 "1 month",
                                 "1,5h",
                                 " 1h",
                                 "1.",
                                 ".5",
                                 "1.h",
                                 "1.5.5",
                                 "1:60",
                                 "1:2:3:4",
                                 "1:",
                                 "-1:00",
                                 "1-",
                                 "1-2",
                                 "99999999999999999999d",
                                 "99999999999999999999",
                                 "99999999999999999999-0:0",
                                 "74000d"}) {
    INFO(text);
    const auto read = parse_duration(text);
    REQUIRE_FALSE(read);
    CHECK(read.error().context.starts_with("'" + std::string(text) + "' is not a duration such as 1h30m: "));
  }
}

TEST_CASE("a duration is written as it is read") {
  CHECK(duration_text(90min) == "1h30m");
  CHECK(duration_text(0ms) == "0s");
  CHECK(duration_text(-1500ms) == "-1s500ms");
  CHECK(duration_text(nanoseconds(999'999)) == "0s");
  Prng prng(3);
  for (int round = 0; round < 1000; ++round) {
    const milliseconds span(prng.below(200ULL * 366 * 86'400'000));
    CHECK(*parse_duration(duration_text(span)) == span);
  }
}

TEST_CASE("base64 is read in both alphabets, with and without padding") {
  CHECK(to_base64("") == "");
  CHECK(to_base64("lock") == "bG9jaw==");
  CHECK(from_base64("bG9jaw==") == "lock");
  CHECK(from_base64("bG9jaw") == "lock");
  CHECK(from_base64("-_-_") == from_base64("+/+/"));
  for (const char* const text : {"bG9jaw=", "b", "b===", "bG9j\n", "bG9j====", "b G9"}) {
    INFO(text);
    CHECK_FALSE(from_base64(text));
  }
}

TEST_CASE("numbers stand in bytes with the least one first") {
  std::string bytes;
  put_little_endian(bytes, std::uint32_t{0x01020304});
  put_little_endian(bytes, std::uint64_t{0x1112131415161718});
  CHECK(bytes == "\x04\x03\x02\x01\x18\x17\x16\x15\x14\x13\x12\x11");
  CHECK(get_little_endian<std::uint32_t>(bytes, 0) == 0x01020304);
  CHECK(get_little_endian<std::uint64_t>(bytes, 4) == 0x1112131415161718);
  CHECK(load_little_endian<std::uint64_t>(bytes.data(), 3) == 0x020304);
}

TEST_CASE("what is beyond a limit is refused with both numbers") {
  CHECK(check_bytes("a key", 10, 10));
  CHECK(check_bytes("a key", 11, 10).error() == Error{Errc::too_large, "a key of 11 bytes; the limit is 10"});
}

}  // namespace
}  // namespace conclave
