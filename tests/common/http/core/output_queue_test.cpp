#include "conclave/http_core/output_queue.hpp"

#include "conclave/base/prng.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::http {
namespace {

std::string take_from(OutputQueue& queue, std::size_t bytes) {
  std::string taken(bytes, '?');
  taken.resize(queue.take(taken));
  return taken;
}

TEST_CASE("an output queue gives plain and deferred texts in order, however they are cut") {
  Prng prng(GENERATE(1U, 2U, 3U, 4U, 5U));
  OutputQueue queue;
  std::string expected;
  for (int step = 0; step < 2000; ++step) {
    std::string text(prng.between(0, 100), ' ');
    for (char& letter : text) letter = static_cast<char>(prng.next());
    expected += text;
    if (prng.between(0, 1) == 0) {
      queue.add(text);
    } else {
      queue.add_deferred(text.size(), [&prng, text](std::size_t bytes) mutable {
        std::string piece = text.substr(0, prng.between(1, 2 * bytes));
        text.erase(0, piece.size());
        return piece;
      });
    }
    const std::size_t bytes = prng.between(0, 100);
    REQUIRE(take_from(queue, bytes) == expected.substr(0, bytes));
    expected.erase(0, bytes);
    REQUIRE(queue.size() == expected.size());
  }
}

TEST_CASE("a deferred text takes no memory, and can be dropped with what follows it") {
  OutputQueue queue;
  queue.add("head");
  queue.add_deferred(1'000'000'000, [](std::size_t bytes) { return std::string(bytes + 1, 'x'); });
  queue.add("tail");
  CHECK(queue.buffered() == 8);
  CHECK(take_from(queue, 6) == "headxx");
  CHECK(queue.buffered() == 5);
  queue.drop_deferred();
  CHECK(take_from(queue, 100) == "x");
  CHECK(queue.size() == 0);
}

}  // namespace
}  // namespace conclave::http
