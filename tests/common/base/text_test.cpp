#include "conclave/base/text.hpp"

#include <algorithm>

#include "conclave/test/catch.hpp"

using namespace conclave;

namespace {

std::string utf16(std::u16string_view text, bool little_endian) {
  std::string bytes;
  for (const char16_t unit : text) {
    const char low = static_cast<char>(unit & 0xFF);
    const char high = static_cast<char>(unit >> 8);
    bytes += little_endian ? low : high;
    bytes += little_endian ? high : low;
  }
  return bytes;
}

std::string refusal(std::string_view bytes) {
  const auto text = decode_text(bytes, "a.txt");
  REQUIRE_FALSE(text.has_value());
  CHECK(text.error().code == Errc::malformed);
  return text.error().context;
}

}  // namespace

TEST_CASE("a text is the same however it was saved") {
  const std::string meant = "name = \"K\u00f6ln\"\nicon = \"\U0001F512\"\n";
  const std::u16string_view wide = u"\uFEFFname = \"K\u00f6ln\"\r\nicon = \"\U0001F512\"\r\n";
  std::string dos = meant;
  for (std::size_t at = 0; (at = dos.find('\n', at)) != std::string::npos; at += 2) dos.insert(at, 1, '\r');
  std::string mac = meant;
  std::replace(mac.begin(), mac.end(), '\n', '\r');
  for (const std::string& saved : {meant, "\xEF\xBB\xBF" + meant, dos, mac, utf16(wide, true), utf16(wide, false),
                                   utf16(wide.substr(1), true), utf16(wide.substr(1), false)}) {
    const auto read = decode_text(saved, "a.txt");
    INFO(saved);
    REQUIRE(read.has_value());
    CHECK(*read == meant);
  }
  CHECK(decode_text("", "a.txt") == std::string());
  CHECK(decode_text("x", "a.txt") == std::string("x"));
}

TEST_CASE("what is no text that can be told for certain is refused with its line and its cause") {
  using namespace std::string_literals;
  CHECK(refusal("one\ntwo\nK\xF6ln\n") == "a.txt:3: the byte 0xf6 is not UTF-8; save the file as UTF-8");
  CHECK(refusal("one\r\ntw\xC0\xAFo") == "a.txt:2: the byte 0xc0 is not UTF-8; save the file as UTF-8");
  CHECK(refusal("one\rtw\0o"s) == "a.txt:2: the file contains a NUL byte, so it is not a text file");
  CHECK(refusal("\xFF\xFE\0\0a\0\0\0"s) == "a.txt:1: UTF-32 is not supported; save the file as UTF-8");
  CHECK(refusal("\xFF\xFE"s + "a\0\n\0b"s) == "a.txt:2: the file ends in the middle of a UTF-16 character; save the file as UTF-8");
  CHECK(refusal(utf16(u"\uFEFFa\xD800z", true)) == "a.txt:1: unpaired UTF-16 surrogate; save the file as UTF-8");
}
