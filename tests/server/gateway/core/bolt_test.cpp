#include <cstring>
#include <map>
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
  [[nodiscard]] std::size_t pages_read() const { return pages_read_; }

 private:
  static constexpr std::size_t page_bytes = 4096;

  template <class Number>
  Number number(std::size_t at) {
    Number value = 0;
    std::memcpy(&value, file_.substr(at, sizeof(value)).data(), sizeof(value));
    return value;
  }
  std::string text(std::size_t at, std::size_t bytes) { return std::string(file_.substr(at, bytes)); }

  void read(std::uint64_t page, Items& into) {
    const std::size_t begin = page * page_bytes;
    REQUIRE(number<std::uint64_t>(begin) == page);
    pages_read_ += 1 + number<std::uint32_t>(begin + 12);
    const bool leaf = number<std::uint16_t>(begin + 8) == 2;
    for (std::size_t i = 0; i < number<std::uint16_t>(begin + 10); ++i) {
      const std::size_t item = begin + 16 + 16 * i;
      if (!leaf) {
        const std::string first = text(item + number<std::uint32_t>(item), number<std::uint32_t>(item + 4));
        Items below;
        read(number<std::uint64_t>(item + 8), below);
        REQUIRE(below.begin()->first == first);
        into.merge(below);
        continue;
      }
      const std::size_t key_bytes = number<std::uint32_t>(item + 8);
      const std::size_t key = item + number<std::uint32_t>(item + 4);
      CHECK(into.emplace(text(key, key_bytes), text(key + key_bytes, number<std::uint32_t>(item + 12))).second);
    }
  }

  std::string_view file_;
  std::size_t pages_read_ = 0;
};

}  // namespace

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
