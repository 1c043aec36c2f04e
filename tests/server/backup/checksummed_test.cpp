/// Checksummed files: any damage is detected, with its offset.
#include "conclave/backup/checksummed.hpp"

#include "conclave/base/prng.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::backup;

namespace {

std::string data_of(std::size_t size, std::uint64_t seed) {
  Prng prng(seed);
  std::string data(size, '\0');
  for (char& byte : data) byte = static_cast<char>(prng.next());
  return data;
}

std::string sealed(ByteView data) {
  ChecksummedWriter writer;
  std::string out;
  writer.begin({{"kind", "test"}, {"cluster", "7"}}, out);
  writer.add(data.substr(0, data.size() / 3), out);
  writer.add(data.substr(data.size() / 3), out);
  writer.finish({{"revision", "12"}}, out);
  CHECK(writer.bytes() == out.size());
  return out;
}

/// What is read from a file that comes in pieces of this size.
Result<std::string> unsealed(ByteView file, std::size_t piece = 100'000) {
  ChecksummedReader reader;
  std::string data;
  for (std::size_t at = 0; at < file.size(); at += piece) {
    const auto fed = reader.feed(file.substr(at, piece), [&](ByteView more) -> Result<void> {
      data += more;
      return {};
    });
    if (!fed) return fail(fed.error());
  }
  if (auto whole = reader.finish(); !whole) return fail(whole.error());
  CHECK(number_in(*reader.head(), "cluster") == 7);
  CHECK(number_in(*reader.end(), "revision") == 12);
  return data;
}

}  // namespace

TEST_CASE("what was sealed is read again, in whatever pieces") {
  for (const std::size_t size : {std::size_t{0}, std::size_t{1}, checksummed_block_bytes, 3 * checksummed_block_bytes + 5}) {
    const std::string data = data_of(size, size + 1);
    const std::string file = sealed(data);
    CHECK(unsealed(file) == data);
    CHECK(unsealed(file, file.size()) == data);
    CHECK(unsealed(file, 4097) == data);
  }
}

TEST_CASE("a bit that is flipped anywhere is found, not behind its block") {
  const std::string file = sealed(data_of(3000, 1));
  for (std::size_t at = 0; at < file.size(); ++at) {
    std::string damaged = file;
    damaged[at] = static_cast<char>(damaged[at] ^ (1 << (at % 8)));
    const auto read = unsealed(damaged);
    CAPTURE(at);
    REQUIRE_FALSE(read.has_value());
    CHECK(read.error().code == Errc::corruption);
    CHECK(read.error().context.starts_with("at byte "));
    CHECK(std::stoull(read.error().context.substr(8)) <= at);
  }
}

TEST_CASE("a file that is too short, too long, or joined of two is found") {
  const std::string one = sealed(data_of(5000, 1));
  const std::string other = sealed(data_of(5000, 2));
  for (std::size_t size = 0; size < one.size(); size += 7) CHECK_FALSE(unsealed(ByteView(one).substr(0, size)).has_value());
  CHECK_FALSE(unsealed(one + "x").has_value());
  CHECK_FALSE(unsealed(one + one).has_value());
  CHECK_FALSE(unsealed(one.substr(0, one.size() / 2) + other.substr(other.size() / 2)).has_value());
}

TEST_CASE("the end of a file is read without the rest") {
  const std::string file = sealed(data_of(100'000, 3));
  const ByteView tail = ByteView(file).substr(file.size() - 500);
  const auto labels = read_end(tail, file.size());
  REQUIRE(labels.has_value());
  CHECK(number_in(*labels, "revision") == 12);
  CHECK_FALSE(read_end(tail.substr(0, tail.size() - 1), file.size() - 1).has_value());
  CHECK_FALSE(read_end({}, 0).has_value());
  std::string damaged(tail);
  damaged[damaged.size() - 12] ^= 1;
  CHECK_FALSE(read_end(damaged, file.size()).has_value());
}

TEST_CASE("a file of a later format is refused by its number, not as damage") {
  ChecksummedWriter future;
  std::string head;
  future.begin({{"format", "9"}}, head);  // of two lines with one name the last counts
  ChecksummedReader reader;
  const auto read = reader.feed(head, [](ByteView) -> Result<void> { return {}; });
  REQUIRE_FALSE(read.has_value());
  CHECK(read.error().code == Errc::version_mismatch);
}
