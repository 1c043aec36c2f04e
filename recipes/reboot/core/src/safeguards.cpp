#include "conclave/locksmith_core/safeguards.hpp"

#include <utility>

#include "json_fields.hpp"
#include "mutants.hpp"

namespace conclave::locksmith {

std::string encode(const Safeguards& safeguards) {
  const Json json{
      {"cluster", safeguards.cluster.value()}, {"on_probation", safeguards.on_probation}, {"regression", safeguards.regression}};
  return text_of(json) + "\n";
}

Result<Safeguards> decode_safeguards(std::string_view text) {
  auto json = parse_object(text, "it");
  if (!json) return fail(Errc::corruption, json.error().context);
  if (!(*json)["cluster"].is_number_unsigned() || !(*json)["on_probation"].is_boolean() || !(*json)["regression"].is_string())
    return fail(Errc::corruption, "it lacks cluster, on_probation or regression");
  return Safeguards{ClusterId((*json)["cluster"].get<std::uint64_t>()), (*json)["on_probation"].get<bool>(),
                    (*json)["regression"].get<std::string>()};
}

Safeguards Probation::begin(Safeguards state) {
  began_.reset();
  state.on_probation = !mutants::ignore_late_failure;
  return state;
}

Safeguards Probation::record(Safeguards state, const std::string& failing, bool passed_before, Instant now) {
  if (!began_) began_ = now;
  if (state.regression.empty()) {
    if (now - *began_ >= probation_time) state.on_probation = false;
    if (state.on_probation && passed_before) state.regression = failing;
    return state;
  }
  if (!failing.empty()) {
    passing_since_.reset();
    return state;
  }
  if (!passing_since_) passing_since_ = now;
  if (now - *passing_since_ < hold_) return state;
  passing_since_.reset();
  state.regression.clear();
  return begin(std::move(state));
}

}  // namespace conclave::locksmith
