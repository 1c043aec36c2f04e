#include "attempt_stamp.hpp"

#include <nlohmann/json.hpp>

#include "conclave/recipes_core/hub.hpp"

namespace conclave::recipes::core {

std::string with_stamp(std::string object, Instant now, Instant deadline) {
  if (deadline == Instant::max()) return object;
  auto json = nlohmann::json::parse(std::string_view(object), nullptr, false);
  if (!json.is_object()) return object;
  json["attempt"] = deadline.time_since_epoch().count();
  json["timeout_ms"] = std::chrono::ceil<milliseconds>(deadline - now).count();
  return json.dump();
}

std::optional<AttemptStamp> stamp_in(std::string_view object) {
  auto json = nlohmann::json::parse(std::string_view(object), nullptr, false);
  if (!json.is_object() || !json["attempt"].is_number_integer() || !json["timeout_ms"].is_number_integer()) return std::nullopt;
  return AttemptStamp{Instant(Duration(json["attempt"].get<std::int64_t>())),
                      client::clamp_span(milliseconds(json["timeout_ms"].get<std::int64_t>()))};
}

/// Callers have the right to write beside their receipts. A suffix would not do: a release looks for its receipt by prefix.
std::string repeat_key(std::string place) { return gone_key(place.insert(place.rfind('/') + 1, "repeat/")); }

}  // namespace conclave::recipes::core
