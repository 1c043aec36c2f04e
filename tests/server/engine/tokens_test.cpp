#include "access/tokens.hpp"

#include "conclave/test/catch.hpp"
#include "fakes.hpp"

using namespace conclave;
using namespace conclave::engine;

TEST_CASE("a token says whose it is, and only who knows the verifier can make one") {
  const test::FakePasswords passwords;
  const TimelineId timeline(0xfedc'ba98'7654'3210ULL);
  const Token token{std::string("an\0n.", 5), 7, cluster_time_from_millis(12'345), timeline};
  const std::string text = write_token(token, "verifier", passwords);
  for (const char each : text) CHECK((each > ' ' && each < 0x7f));
  const auto read = read_token(text);
  REQUIRE(read);
  CHECK(read->user == token.user);
  CHECK(read->credential == token.credential);
  CHECK(read->until == token.until);
  CHECK(read->timeline == timeline);
  CHECK(is_signed(text, "verifier", passwords));
  CHECK_FALSE(is_signed(text, "another", passwords));
  CHECK_FALSE(is_signed(text, "", passwords));
  for (std::size_t i = 0; i < text.size(); ++i) {
    std::string damaged = text;
    damaged[i] = damaged[i] == '1' ? '2' : '1';
    CHECK_FALSE(is_signed(damaged, "verifier", passwords));
  }
}

TEST_CASE("what is no token is none") {
  for (const std::string text : {"", "conclave2", "conclave2.1.7", "conclave2.1.7.8", "conclave2.1.x.8.61.62",
                                 "conclave2.0.7.8.61.62", "conclave1.7.8.61.62", "conclave3.1.7.8.61.62", "conclave2.1.7.8.6.62",
                                 "conclave2.1.7.8.6g.62", "conclave2.1.99999999999999999999.8.61.62"}) {
    CAPTURE(text);
    CHECK_FALSE(read_token(text));
  }
}
