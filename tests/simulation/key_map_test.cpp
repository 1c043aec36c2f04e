#include "conclave/recipes_core/key_map.hpp"

#include <algorithm>
#include <map>

#include "conclave/base/prng.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using recipes::core::KeyMap;

TEST_CASE("a KeyMap reads like a map, and its copies do not change with it") {
  const std::uint64_t seed = GENERATE(range(1U, 11U));
  CAPTURE(seed);
  Prng prng(seed);
  using Model = std::map<std::string, KeyValue>;
  Model model;
  const auto some_key = [&] { return std::to_string(prng.below(1000)); };
  for (std::uint64_t count = prng.below(300); count > 0; --count) {
    const std::string key = some_key();
    model[key] = {key, "first"};
  }
  std::vector<KeyValue> rows;
  for (const auto& [key, row] : model) rows.push_back(row);
  KeyMap map(rows);
  std::vector<std::pair<KeyMap, Model>> copies;
  for (int step = 0; step < 9000; ++step) {
    const std::string key = some_key();
    const bool grows = step < 3000;  // so that chunks split first, and then become empty
    if (prng.chance(grows ? 90 : 1, 100)) {
      map.insert_or_assign(key, model[key] = {key, std::to_string(step)});
    } else {
      model.erase(key);
      map.erase(key);
    }
    const std::string probe = some_key();
    const auto key_at = [](auto at, const auto& in) { return at == in.end() ? "end" : at->first; };
    if (map.contains(probe) != model.contains(probe) ||
        key_at(map.lower_bound(probe), map) != key_at(model.lower_bound(probe), model) ||
        key_at(map.upper_bound(probe), map) != key_at(model.upper_bound(probe), model))
      FAIL("they differ at " << probe << " in step " << step);
    if (step % 500 == 0) copies.emplace_back(map, model);
  }
  for (const auto& [copy, then] : copies) {
    CHECK(copy.size() == then.size());
    CHECK(std::ranges::equal(copy, then));
    CHECK(std::equal(copy.rbegin(), copy.rend(), then.rbegin(), then.rend()));
  }
}

TEST_CASE("a change of a KeyMap copies none of the keys that a copy holds") {
  KeyMap map;
  for (int i = 0; i < 1000; ++i) map.insert_or_assign(std::to_string(i), {});
  const KeyMap copy = map;
  map.insert_or_assign("500", {"500", "new"});
  CHECK(std::ranges::count_if(copy, [&](const auto& entry) { return &entry.second != &map.at(entry.first); }) == 1);
}
