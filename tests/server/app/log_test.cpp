#include "conclave/app/log.hpp"

#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::app;

TEST_CASE("a log line of text quotes what would break it") {
  CHECK(text_line("T", LogLevel::info, "n1", "link refused",
                  {{"from", "1.2.3.4"}, {"why", "a \"b\"\n"}, {"count", std::uint64_t{3}}}) ==
        "T info n1: link refused from=1.2.3.4 why=\"a \\\"b\\\"\\n\" count=3\n");
}

TEST_CASE("a log line of JSON stays valid whatever bytes it carries") {
  CHECK(json_line("T", LogLevel::error, "n1", "e", {{"bytes", std::string("\x01\xff\\", 3)}, {"n", -1}}) ==
        "{\"time\":\"T\",\"level\":\"error\",\"member\":\"n1\",\"event\":\"e\",\"bytes\":\"\\u0001\\ufffd\\\\\",\"n\":-1}\n");
}

TEST_CASE("a log line escapes a UTF-8 character as one character") {
  CHECK(json_line("T", LogLevel::info, "n1", "e", {{"data", "/srv/z\xc3\xbcrich"}}) ==
        R"({"time":"T","level":"info","member":"n1","event":"e","data":"/srv/z\u00fcrich"})" "\n");
  CHECK(text_line("T", LogLevel::info, "n1", "e", {{"data", "/srv/z\xc3\xbcrich"}}) == "T info n1: e data=\"/srv/z\\u00fcrich\"\n");
}

TEST_CASE("a field that is called time does not replace the time of the log line") {
  CHECK(json_line("T", LogLevel::info, "n1", "e", {{"time", "then"}}) ==
        R"({"time":"T","level":"info","member":"n1","event":"e","time":"then"})" "\n");
}

TEST_CASE("the time of a log line is UTC with six decimals") {
  CHECK(time_text(std::chrono::system_clock::time_point(std::chrono::microseconds(86'400'000'050))) == "1970-01-02T00:00:00.000050Z");
}
