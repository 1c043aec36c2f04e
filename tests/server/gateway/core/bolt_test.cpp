#include <cstring>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "conclave/gateway_core/bolt_file.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave::gateway;

namespace {

using Items = std::map<std::string, std::string>;

BoltBucket bucket_with(const std::string& name, const Items& items) {
  BoltBucket bucket{name, items.size(), {}, {}};
  bucket.bytes = [next = items.begin()](std::size_t) mutable {
    const auto& [key, value] = *next++;
    return key.size() + value.size();
  };
  bucket.read = [next = items.begin()](std::size_t, std::string& key, std::string& value) mutable {
    key = next->first;
    value = next->second;
    ++next;
  };
  return bucket;
}

/// Reads such a file as bbolt does: from its first page down.
class BoltReader {
 public:
  explicit BoltReader(std::string_view file) : file_(file) {}

  std::map<std::string, Items> buckets() {
    CHECK(number<std::uint32_t>(16) == 0xED0CDAED);
    CHECK(number<std::uint64_t>(16 + 40) * page_bytes == file_.size());  // where the pages end
    Items roots;
    read(number<std::uint64_t>(16 + 16), roots);
    std::map<std::string, Items> found;
    for (const auto& [name, place] : roots) {
      std::uint64_t root = 0;
      std::memcpy(&root, place.data(), sizeof(root));
      read(root, found[name]);
    }
    return found;
  }
  [[nodiscard]] std::size_t pages_read() const { return pages_read_.size(); }

 private:
  static constexpr std::size_t page_bytes = 4096;

  template <class Number>
  Number number(std::size_t at) {
    Number value = 0;
    std::memcpy(&value, file_.substr(at, sizeof(value)).data(), sizeof(value));
    return value;
  }
  std::string text(std::size_t at, std::size_t bytes) { return std::string(file_.substr(at, bytes)); }

  /// Returns the height. The rules are those that bbolt asserts in node.go and checks in Tx.Check.
  std::size_t read(std::uint64_t page, Items& into) {
    const std::size_t begin = page * page_bytes;
    const std::size_t pages = 1 + number<std::uint32_t>(begin + 12);
    const std::size_t count = number<std::uint16_t>(begin + 10);
    const bool leaf = number<std::uint16_t>(begin + 8) == 2;
    expect(number<std::uint64_t>(begin) == page && (leaf || number<std::uint16_t>(begin + 8) == 1), "a page has its id and a type");
    expect(leaf || count >= 2, "a branch has at least 2 children");
    for (std::size_t part = page; part < page + pages; ++part)
      expect(part > 2 && part * page_bytes < file_.size() && pages_read_.insert(part).second, "a page has one reference");
    std::set<std::size_t> heights;
    for (std::size_t item = begin + 16; item < begin + 16 + 16 * count; item += 16) {
      const std::size_t at = item + number<std::uint32_t>(leaf ? item + 4 : item);
      const std::string key = text(at, number<std::uint32_t>(leaf ? item + 8 : item + 4));
      const std::size_t value_bytes = leaf ? number<std::uint32_t>(item + 12) : 0;
      expect(at + key.size() + value_bytes <= begin + pages * page_bytes, "an item lies within its page");
      expect(!key.empty() && (into.empty() || into.rbegin()->first < key), "keys ascend");
      if (leaf) {
        into.emplace_hint(into.end(), key, text(at + key.size(), value_bytes));
        continue;
      }
      Items below;
      heights.insert(read(number<std::uint64_t>(item + 8), below));
      expect(!below.empty() && below.begin()->first == key, "a branch has the first key of each child");
      into.merge(below);
    }
    expect(heights.size() <= 1, "all leaves have the same depth");
    return leaf ? 0 : *heights.begin() + 1;
  }

  static void expect(bool holds, const char* rule) {
    if (!holds) FAIL(rule);
  }

  std::string_view file_;
  std::set<std::size_t> pages_read_;
};

}  // namespace

TEST_CASE("values of any size waste little of a file of bbolt") {
  const std::size_t size = GENERATE(100U, 600U, 2100U, 4100U, 10'240U, 200'000U);
  Items items;
  for (std::size_t i = 0; i < (2 << 20) / size; ++i) items.emplace(std::to_string(1'000'000 + i), std::string(size, 'v'));
  BoltFile file({bucket_with("key", items)});
  std::string bytes;
  while (file.next(bytes)) continue;
  CHECK((BoltReader(bytes).buckets().at("key") == items));
  CHECK(bytes.size() < items.size() * (size + 23) * 21 / 20);
}

TEST_CASE("a file of bbolt gives back every bucket, however many pages it takes") {
  const std::size_t count = GENERATE(0U, 1U, 60U, 500U, 40'000U);
  Items many;
  for (std::size_t i = 0; i < count; ++i) {
    const std::string key = std::to_string(1'000'000 + i);
    many.emplace(key, std::string(i % 1000 == 7 ? 20'000 : i % 90, 'v'));
  }
  const std::map<std::string, Items> all = {{"empty", {}}, {"key", many}, {"meta", {{"one", "value"}}}};
  std::vector<BoltBucket> buckets;
  for (const auto& [name, items] : all) buckets.push_back(bucket_with(name, items));
  BoltFile file(std::move(buckets));
  std::string bytes;
  while (file.next(bytes)) continue;
  REQUIRE(bytes.size() == file.bytes());
  BoltReader reader(bytes);
  CHECK(reader.buckets() == all);
  CHECK(reader.pages_read() + 3 == bytes.size() / 4096);  // with the three at the front every page has its place
}

TEST_CASE("a bucket of up to 3,000 leaves keeps bbolt's invariants") {
  const std::size_t key_bytes_max = GENERATE(64U, 256U, 1024U);
  const std::size_t children_max = 4080 / (16 + key_bytes_max);
  Items items;
  for (std::size_t leaves = 0; leaves <= 3000; ++leaves) {
    // Seven of these fill a page.
    while (items.size() < 7 * leaves) items.emplace(std::to_string(1'000'000 + items.size()), std::string(489, 'v'));
    // Beyond the small sizes, those around a full level of branches and a sample of the others.
    if (leaves > 160 && leaves % (children_max > 3 ? children_max * children_max : 729) > 1 && leaves % 250 != 0) continue;
    CAPTURE(key_bytes_max, leaves);
    std::vector<BoltBucket> buckets{bucket_with("any", items)};
    buckets.front().key_bytes_max = key_bytes_max;
    BoltFile file(std::move(buckets));
    std::string bytes;
    // A larger piece would overflow the queue of its connection.
    for (std::size_t before = 0; file.next(bytes); before = bytes.size()) REQUIRE(bytes.size() - before <= 128 * 1024);
    BoltReader reader(bytes);
    REQUIRE((reader.buckets().at("any") == items));
    REQUIRE(reader.pages_read() + 3 == bytes.size() / 4096);
  }
}
