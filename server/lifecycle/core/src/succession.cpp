#include "conclave/lifecycle_core/succession.hpp"
#include <algorithm>
#include <tuple>
#include "conclave/base/parse_number.hpp"
#include "mutants.hpp"

namespace conclave::lifecycle {
namespace {

/// In the file, the witness of an unconfirmed successor begins with this. A member's name has no space.
constexpr const char* backup_witness = "the backup ";

Rival successor_shown_by(const StateCopy& copy, const StateCopy& own) {
  const Revision revision = std::max(highest_revision(copy), Revision(1));
  if (copy.kind == StateCopy::Kind::backup) return {backup_witness + copy.place, revision, true};
  if (copy.successor_is_unconfirmed && is_same_history(copy, own) && !mutants::trust_unconfirmed_successor)
    return {backup_witness + ("as read by " + copy.holder), revision, true};
  return {name_of(copy), revision};
}

}  // namespace

std::string encode_rival(const std::optional<Rival>& rival) {
  return rival ? to_string(rival->successor_revision) + " " + rival->witness + "\n" : "";
}

Result<std::optional<Rival>> decode_rival(const std::string& note) {
  if (note.empty()) return std::nullopt;
  const std::string rest = note.substr(note.find(' ') + 1);
  const Rival rival{rest.substr(0, rest.size() - 1), Revision(leading_number(note)), rest.starts_with(backup_witness)};
  if (encode_rival(rival) != note) return fail(Errc::corruption, "the file RIVAL in the data directory is malformed");
  return rival;
}

Rival combine(const std::optional<Rival>& known, const Rival& found) {
  if (!known) return found;
  const auto weight = [](const Rival& rival) {
    return std::tuple(rival.replaces(), !rival.is_unconfirmed, rival.successor_revision);
  };
  Rival both = weight(found) > weight(*known) ? found : *known;
  both.successor_revision = std::max(known->successor_revision, found.successor_revision);
  return both;
}

std::optional<Rival> find_rival(const StateCopy& own, std::span<const StateCopy> others) {
  const auto serves_own = [&](const StateCopy& copy) { return copy.serves && is_same_history(copy, own); };
  const bool has_leader = own.serves || std::ranges::any_of(others, serves_own);
  std::optional<Rival> rival;
  for (const StateCopy& copy : others) {
    if (mutants::heed_only_leaders && !copy.serves) continue;
    if (shows_replaced(copy, own)) {
      const Rival shown = successor_shown_by(copy, own);
      if (!shown.is_unconfirmed || !has_leader) rival = combine(rival, shown);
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
