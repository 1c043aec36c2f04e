#include "conclave/locksmith_core/zone_file.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <limits>
#include <map>

namespace conclave::locksmith {
namespace {

/// The offset from UTC that applies from each moment on, both in seconds.
using Transitions = std::map<std::int64_t, std::int64_t>;

/// Consumes bytes. After any mismatch ok() is false, and further results have no meaning.
class ZoneReader {
 public:
  explicit ZoneReader(std::string_view bytes) : rest_(bytes) {}

  std::string_view take(std::uint64_t count) {
    require(count <= rest_.size());
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(taken.size());
    return taken;
  }
  std::uint64_t big_endian(std::size_t bytes) {
    std::uint64_t value = 0;
    for (const char byte : take(bytes)) value = value << 8U | static_cast<unsigned char>(byte);
    return value;
  }
  unsigned decimal(unsigned low, unsigned high) {
    const std::string_view digits = take(rest_.find_first_not_of("0123456789"));
    unsigned value = 0;
    for (const char digit : digits) value = value * 10 + static_cast<unsigned>(digit - '0');
    require(!digits.empty() && digits.size() <= 3 && value >= low && value <= high);
    return value;
  }
  /// "[+-]hh[:mm[:ss]]" in seconds.
  std::int64_t clock_time() {
    const bool negative = !skip("+") && skip("-");
    std::int64_t total = std::int64_t{3600} * decimal(0, 167);
    for (const std::int64_t unit : {60, 1})
      if (skip(":")) total += unit * decimal(0, 59);
    return negative ? -total : total;
  }
  /// "CET" or "<+03>".
  void skip_abbreviation() { take(at("<") ? rest_.find('>') + 1 : rest_.find_first_of("+-,0123456789\n")); }
  bool skip(std::string_view text) { return at(text) && take(text.size()) == text; }
  void expect(std::string_view text) { require(skip(text)); }
  void require(bool condition) { ok_ = ok_ && condition; }

  [[nodiscard]] bool at(std::string_view text) const { return rest_.starts_with(text); }
  [[nodiscard]] bool ok() const { return ok_; }

 private:
  std::string_view rest_;
  bool ok_ = true;
};

/// Reads a header and its data block. The result has an entry for the earliest time.
Transitions read_zone_block(ZoneReader& in, std::size_t time_bytes) {
  in.expect("TZif");
  in.take(16);
  const std::uint64_t utc_flags = in.big_endian(4);
  const std::uint64_t standard_flags = in.big_endian(4);
  in.require(in.big_endian(4) == 0);  // leap seconds
  const std::uint64_t time_count = in.big_endian(4);
  const std::uint64_t type_count = in.big_endian(4);
  const std::uint64_t name_bytes = in.big_endian(4);
  constexpr std::uint64_t type_bytes = 6;
  ZoneReader times(in.take(time_count * time_bytes));
  const std::string_view indices = in.take(time_count);
  const std::string_view types = in.take(type_count * type_bytes);
  in.take(name_bytes + standard_flags + utc_flags);
  const auto offset_of = [&](unsigned char type) -> std::int64_t {
    in.require(type < type_count);
    return in.ok() ? static_cast<std::int32_t>(ZoneReader(types.substr(type * type_bytes)).big_endian(4)) : 0;
  };
  Transitions transitions{{std::numeric_limits<std::int64_t>::min(), offset_of(0)}};
  for (const char index : indices)
    transitions[static_cast<std::int64_t>(times.big_endian(time_bytes))] = offset_of(static_cast<unsigned char>(index));
  return transitions;
}

/// Reads a change such as ",M3.5.0/2" (the last Sunday of March at 02:00), and adds it for each year after `listed_until`.
void add_yearly_change(ZoneReader& in, std::pair<std::int64_t, std::int64_t> offsets, std::int64_t listed_until, Transitions& to) {
  constexpr int last_year = 2200;
  in.expect(",M");
  const std::chrono::month month(in.decimal(1, 12));
  in.expect(".");
  const unsigned nth = in.decimal(1, 5);
  in.expect(".");
  const std::chrono::weekday weekday(in.decimal(0, 6));
  const std::int64_t time_of_day = in.skip("/") ? in.clock_time() : 7200;
  const auto [before, after] = offsets;
  for (int year = 1970; year <= last_year && in.ok(); ++year) {
    const auto in_month = std::chrono::year(year) / month;
    const std::chrono::sys_seconds day =
        nth == 5 ? std::chrono::sys_days(in_month / weekday[std::chrono::last]) : std::chrono::sys_days(in_month / weekday[nth]);
    const std::int64_t moment = day.time_since_epoch().count() + time_of_day - before;
    if (moment > listed_until) to[moment] = after;
  }
}

/// Reads the rule for the time after the last listed transition, such as "CET-1CEST,M3.5.0,M10.5.0/3". Its offsets count westwards.
void read_zone_footer(ZoneReader& in, Transitions& transitions) {
  in.expect("\n");
  if (in.skip("\n")) return;
  in.skip_abbreviation();
  const std::int64_t standard = -in.clock_time();
  if (in.skip("\n")) return;
  in.skip_abbreviation();
  const std::int64_t summer = in.at(",") ? standard + 3600 : -in.clock_time();
  const std::int64_t listed_until = transitions.rbegin()->first;
  add_yearly_change(in, {standard, summer}, listed_until, transitions);
  add_yearly_change(in, {summer, standard}, listed_until, transitions);
  in.expect("\n");
}

}  // namespace

std::optional<OffsetAt> parse_zone_file(std::string_view bytes) {
  ZoneReader in(bytes);
  read_zone_block(in, 4);  // for readers of version 1
  Transitions transitions = read_zone_block(in, 8);
  read_zone_footer(in, transitions);
  if (!in.ok()) return std::nullopt;
  return [transitions = std::move(transitions)](std::int64_t utc_seconds) {
    return std::prev(transitions.upper_bound(utc_seconds))->second;
  };
}

}  // namespace conclave::locksmith
