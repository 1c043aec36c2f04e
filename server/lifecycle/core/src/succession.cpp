#include "conclave/lifecycle_core/succession.hpp"
#include <algorithm>
#include <charconv>
#include "mutants.hpp"

namespace conclave::lifecycle {

std::string encode_rival(const std::optional<Rival>& rival) {
  return rival ? to_string(rival->successor_revision) + " " + rival->witness + "\n" : "";
}

Result<std::optional<Rival>> decode_rival(const std::string& note) {
  if (note.empty()) return std::nullopt;
  std::uint64_t revision = 0;
  std::from_chars(note.data(), note.data() + note.size(), revision);
  const std::string rest = note.substr(note.find(' ') + 1);
  const Rival rival{rest.substr(0, rest.size() - 1), Revision(revision)};
  if (encode_rival(rival) != note) return fail(Errc::corruption, "the file RIVAL in the data directory is malformed");
  return rival;
}

std::optional<Rival> find_rival(const StateCopy& own, std::span<const StateCopy> others) {
  std::optional<Rival> rival;
  for (const StateCopy& copy : others) {
    if (mutants::heed_only_leaders && !copy.serves) continue;
    if (shows_replaced(copy, own)) {
      const Revision revision = std::max(highest_revision(copy), Revision(1));
      if (!rival || revision > rival->successor_revision) rival = {name_of(copy), revision};
    } else if (!rival && copy.kind == StateCopy::Kind::member && !own.timeline.is_zero() && !is_same_history(copy, own) &&
               lacks_writes_of(own, copy)) {
      rival = {copy.holder};
    }
  }
  return rival;
}

Revision first_revision_after(Revision highest_seen, std::int64_t millis) {
  constexpr std::int64_t epoch_millis = 1'767'225'600'000;
  // A clock that is absurdly far ahead must leave room below 2^53, up to which JSON's numbers are exact.
  constexpr std::int64_t span_millis = (std::int64_t{1} << 52U) / 1000;
  const bool is_plausible = millis > epoch_millis && millis - epoch_millis < span_millis && !mutants::fixed_revision_margin;
  const auto by_clock = is_plausible ? static_cast<std::uint64_t>(millis - epoch_millis) * 1000 : 0;
  return std::max(highest_seen.plus(revision_margin), Revision(by_clock));
}

}  // namespace conclave::lifecycle
