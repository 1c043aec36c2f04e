#include "conclave/scheduler_core/log_tail.hpp"
#include "conclave/scheduler_core/file_request.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::scheduler {

namespace {

RunRecord told(std::string output, std::uint64_t bytes = 0, std::string head = {}) {
  RunRecord run;
  run.output_bytes = bytes == 0 ? output.size() : bytes;
  run.output = std::move(output);
  run.output_head = std::move(head);
  return run;
}

}  // namespace

TEST_CASE("output is told once, whatever bytes it has") {
  LogTail tail;
  CHECK(tail.take(1, *run_from_json(to_json(told("M\xfcnchen\n")))) == "M\xfcnchen\n");
  CHECK(tail.take(1, *run_from_json(to_json(told("M\xfcnchen\nK\xf6ln\n")))) == "K\xf6ln\n");
  CHECK(tail.take(1, told("M\xfcnchen\nK\xf6ln\n")).empty());
  CHECK(tail.take(2, told("again\n")) == "again\n");
}

TEST_CASE("what an agent of before told is whole, too, with a mark for each byte that is no text") {
  // It sent replacement characters alone, and the count of the bytes that they stand for.
  const std::string text = "first line\nM\xEF\xBF\xBDnchen K\xEF\xBF\xBDln\nlast line\n";
  LogTail tail;
  CHECK(tail.take(1, told(text, text.size() - 4)) == text);
  const std::string more = text + "\xEF\xBF\xBD!\n";
  CHECK(tail.take(1, told(more, more.size() - 6)) == "\xEF\xBF\xBD!\n");
}

TEST_CASE("the store has the beginning and the end, and what is missing between them is said") {
  LogTail tail;
  CHECK_FALSE(tail.is_covered_by(1, told("end\n", 100, "begin\n")));
  CHECK(tail.take(1, told("end\n", 100, "begin\n")) == "begin\n[... 90 bytes left out ...]\nend\n");
  CHECK(tail.take(1, told("end\nmore\n", 105, "begin\n")) == "more\n");
}

TEST_CASE("pieces from an agent follow each other, and what it dropped is said") {
  LogTail tail;
  CHECK(tail.take(1, OutputPiece{0, "one", 10}) == "one");
  CHECK(tail.take(1, OutputPiece{2, "etwo", 10}) == "two");
  CHECK(tail.take(1, OutputPiece{8, "10", 10}) == "\n[... 2 bytes left out ...]\n10");
  CHECK(tail.taken() == 10);
}

TEST_CASE("who wants the end of a long output gets its beginning and a mark before it") {
  LogTail tail;
  CHECK(tail.leap(1, told("end\n", 10, "begin\n"), 4).empty());
  CHECK(tail.leap(1, told("end\n", 1000, "begin\n"), 100) == "begin\n[... 894 bytes left out ...]\n");
  CHECK(tail.taken() == 900);
}

TEST_CASE("a question for a file and its answer are read as they were written") {
  const FileRequest ask{"a.1", 2, "out/result.csv", 5, 10};
  CHECK(file_request_from_json(to_json(ask)) == ask);
  CHECK_FALSE(file_request_from_json(to_json(FileRequest{"../x", 1, "f", 0, 1})).has_value());
  CHECK(file_request_from_json(to_json(FileRequest{"a", 1, "f", 0, file_chunk_bytes_max * 2}))->most == file_chunk_bytes_max);
  const auto answer = decode_file_response(encode_file_response(OutputPiece{5, std::string("a\n\0b", 4), 9}));
  REQUIRE(answer.has_value());
  CHECK(answer->bytes == std::string("a\n\0b", 4));
  CHECK(answer->from == 5);
  CHECK(answer->total == 9);
  CHECK(decode_file_response(encode_file_response(fail(Errc::key_not_found, "f: no such file"))).error().context ==
        "f: no such file");
  CHECK_FALSE(decode_file_response("no answer").has_value());
}

}  // namespace conclave::scheduler
