#include "json_text.hpp"

#include "conclave/test/catch.hpp"

using conclave::locksmith::ctl::read_json_text;

TEST_CASE("JSON that people saved is read, or refused with its line and its cause") {
  CHECK(read_json_text("\xEF\xBB\xBF{\r\n\"a\": 1}", "a.json") == std::string("{\n\"a\": 1}"));
  const auto refusal = [](const char* bytes) { return read_json_text(bytes, "a.json").error().context; };
  CHECK(refusal("{\n \"command\": [\"true\"],\n}") == "a.json:3: invalid JSON: trailing comma before }");
  CHECK(refusal("{\n // slots\n \"slots\": 1}") == "a.json:2: invalid JSON: comments are not allowed");
  CHECK(refusal("{\"slots\": 1e999}") == "a.json: invalid JSON: a number is too large");
  CHECK(refusal("{\"slots\": 1} # one") == "a.json:1: invalid JSON: comments are not allowed");
  CHECK(refusal("{'slots': 1}") == "a.json:1: invalid JSON: strings need double quotes");
  CHECK(refusal("{\"slots\": 1").starts_with("a.json:1: invalid JSON: unexpected end of input"));
  CHECK(refusal(R"({"slots": 1, "a": {}, "slots": 9})") == "a.json: an object has the field \"slots\" twice");
  CHECK(read_json_text(R"({"a": [{"b": 1}, {"b": 2}], "b": 3})", "a.json").has_value());
  CHECK(read_json_text(R"({"slots": 1, "a": {"slots": 2}, "slots": 1})", "a.json").has_value());
  CHECK(refusal(R"({"a": [1, 2], "a": [1, 3]})") == "a.json: an object has the field \"a\" twice");
  CHECK(refusal("").starts_with("a.json:1: invalid JSON: "));
  CHECK(refusal("{\"a\": \"K\xF6ln\"}") == "a.json:1: the byte 0xf6 is not UTF-8; save the file as UTF-8");
}
