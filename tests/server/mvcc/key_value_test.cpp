#include "conclave/mvcc/key_value.hpp"

#include <array>
#include <string>
#include <utility>

#include "conclave/base/prng.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::mvcc;

namespace {

/// Numbers around those at which a version takes more bytes, and any others.
std::uint64_t number_of_any_width(Prng& prng) {
  constexpr std::array<std::uint64_t, 8> edges{0, 1, 2, 0xffff'fffe, 0xffff'ffff, 0x1'0000'0000, 0x1'0000'0001, ~std::uint64_t{0}};
  return prng.below(2) == 0 ? edges[prng.below(edges.size())] : ~std::uint64_t{0} >> prng.below(64);
}

std::string bytes_of_any_kind(Prng& prng, std::uint64_t size_max) {
  std::string bytes(prng.below(size_max + 1), '\0');
  for (char& byte : bytes) byte = static_cast<char>(prng.below(256));
  return bytes;
}

}  // namespace

TEST_CASE("a version of a key gives back whatever it was made of") {
  Prng prng(1);
  for (int i = 0; i < 20'000; ++i) {
    const auto key = bytes_of_any_kind(prng, 40);
    const auto value = bytes_of_any_kind(prng, 70);
    const KeyValue::Versions versions{Revision(number_of_any_width(prng)), Revision(number_of_any_width(prng)),
                                      number_of_any_width(prng), LeaseId(number_of_any_width(prng))};
    const auto kv = make_key_value(key, value, versions);
    REQUIRE(kv->key() == key);
    REQUIRE(kv->value() == value);
    REQUIRE(kv->versions() == versions);
    REQUIRE(kv->create_revision() == versions.create);
    REQUIRE(kv->mod_revision() == versions.mod);
    REQUIRE(kv->version() == versions.version);
    REQUIRE(kv->lease() == versions.lease);
    REQUIRE(kv->size() == key.size() + value.size() + KeyValue::overhead_bytes);
    REQUIRE(*kv == *make_key_value(key, value, versions));
  }
}

TEST_CASE("the digest of a version tells everything apart that it is made of") {
  const KeyValue::Versions versions{Revision(5), Revision(9), 3, LeaseId(7)};
  const auto digest = [](ByteView key, ByteView value, const KeyValue::Versions& of) {
    return make_key_value(key, value, of)->digest();
  };
  const auto of_all = digest("key", "value", versions);
  CHECK(of_all == digest("key", "value", versions));
  CHECK(of_all != digest("keyv", "alue", versions));
  CHECK(of_all != digest("key", "valuf", versions));
  CHECK(of_all != digest("key", "value", {Revision(4), Revision(9), 3, LeaseId(7)}));
  CHECK(of_all != digest("key", "value", {Revision(5), Revision(8), 3, LeaseId(7)}));
  CHECK(of_all != digest("key", "value", {Revision(5), Revision(9), 4, LeaseId(7)}));
  CHECK(of_all != digest("key", "value", {Revision(5), Revision(9), 3, LeaseId()}));
}

TEST_CASE("a version lives as long as somebody shares it") {
  KeyValuePtr one = make_key_value("key", "value", {Revision(1), Revision(1), 1, {}});
  KeyValuePtr two = one;
  CHECK(one == two);
  one = nullptr;
  CHECK(one == nullptr);
  CHECK_FALSE(one);
  REQUIRE(two != nullptr);
  CHECK(two->value() == "value");
  one = std::move(two);
  CHECK(two == nullptr);  // NOLINT: what a pointer that was moved from is to be
  const KeyValuePtr& same = one;
  one = same;
  CHECK(one->value() == "value");
}
