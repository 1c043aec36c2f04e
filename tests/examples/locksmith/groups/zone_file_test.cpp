#include "conclave/locksmith_core/zone_file.hpp"

#include <fstream>
#include <sstream>

#include "conclave/command_line/zones.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::locksmith;

namespace {

std::string zone_database_file(const std::string& name) {
  std::ostringstream bytes;
  bytes << std::ifstream("/usr/share/zoneinfo/" + name, std::ios::binary).rdbuf();
  return bytes.str();
}

/// Compares each day of a year, and each quarter of an hour on a day with a change.
bool agree_for_a_year(const OffsetAt& ours, const OffsetAt& theirs, std::int64_t year) {
  constexpr std::int64_t day = 86'400;
  const std::int64_t from = (year - 1970) * 365 * day;
  for (std::int64_t at = from; at < from + 366 * day; at += theirs(at) == theirs(at + day) ? day : 900)
    if (ours(at) != theirs(at) || ours(at - 1) != theirs(at - 1)) return false;
  return true;
}

}  // namespace

TEST_CASE("the client library and the programs agree on every time zone") {
  std::istringstream table(zone_database_file("zone1970.tab"));
  int zones = 0;
  for (std::string line; std::getline(table, line);) {
    if (line.starts_with('#')) continue;
    std::string countries, position, name;
    std::istringstream(line) >> countries >> position >> name;
    CAPTURE(name);
    const auto ours = parse_zone_file(zone_database_file(name));
    const auto theirs = command_line::load_zone(name);
    REQUIRE(ours.has_value());
    REQUIRE(theirs.has_value());
    // Files list their transitions until 2037 at most, unless they follow no rule.
    for (const int year : {2027, 2038, 2041}) CHECK(agree_for_a_year(*ours, *theirs, year));
    ++zones;
  }
  CHECK(zones > 250);
}

TEST_CASE("a time zone file that is cut short is refused, and a damaged one is read within its bounds") {
  const std::string whole = zone_database_file("Europe/Berlin");
  REQUIRE(parse_zone_file(whole).has_value());
  for (std::size_t at = 0; at < whole.size(); ++at) {
    REQUIRE_FALSE(parse_zone_file(whole.substr(0, at)).has_value());
    std::string damaged = whole;
    damaged[at] = '\xff';
    if (const auto zone = parse_zone_file(damaged)) (*zone)(0);
  }
}
