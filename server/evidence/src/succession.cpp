#include "conclave/evidence/succession.hpp"
#include <algorithm>
#include <tuple>
#include "conclave/base/parse_number.hpp"
#include "conclave/evidence/newest_copy.hpp"
#include "mutants.hpp"

namespace conclave::evidence {

std::string encode_rival(const std::optional<Rival>& rival) {
  return rival ? to_string(rival->successor_revision) + " " + rival->witness + "\n" : "";
}

Result<std::optional<Rival>> decode_rival(const std::string& note) {
  if (note.empty()) return std::nullopt;
  const std::string rest = note.substr(note.find(' ') + 1);
  const Rival rival{rest.substr(0, rest.size() - 1), Revision(leading_number(note)),
                    rest.starts_with(backup_witness) || rest.starts_with(cluster_witness)};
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

Revision highest_seen_in(std::span<const StateCopy> copies) {
  Revision highest;
  for (const StateCopy& copy : copies) highest = std::max(highest, highest_revision(copy));
  return mutants::fixed_revision_margin ? Revision() : highest;
}

Revision first_revision_after(Revision highest_seen, std::int64_t millis) {
  return engine::first_revision(highest_seen.plus(revision_margin), mutants::fixed_revision_margin ? 0 : millis);
}

}  // namespace conclave::evidence
