#include "conclave/locksmith_core/records.hpp"

#include <algorithm>
#include <array>

#include "conclave/base/parse_number.hpp"
#include "conclave/base/text.hpp"
#include "json_fields.hpp"

namespace conclave::locksmith {
namespace {

using lenient::always;
using lenient::unless_empty;

constexpr std::array<std::string_view, 13> deed_names{"took",          "released", "returned", "unlocked", "evicted",
                                                      "auto-released", "paused",   "resumed",  "changed",  "wished",
                                                      "forgot",        "accepted", "cancelled"};

constexpr std::tuple claim_fields{
    always("machine", &Claim::machine),
    always("at_ms", &Claim::at),
    unless_empty("boot", &Claim::boot),
    unless_empty("host", &Claim::host),
    unless_empty("reason", &Claim::reason),
    unless_empty("by", &Claim::by),
    unless_empty("priority", &Claim::priority),
    unless_empty("deadline_ms", &Claim::deadline),
    unless_empty("taken_again", &Claim::taken_again),
    unless_empty("auto_release", &Claim::auto_release),
    unless_empty("members", &Claim::members),
    unless_empty("failing", &Claim::failing),
    unless_empty("regressed", &Claim::regressed),
    unless_empty("needed_since_ms", &Claim::needed_since),
    unless_empty("run", &Claim::run),
    unless_empty("changed_ms", &Claim::changed_at),
    unless_empty("first", &Claim::is_first),
    unless_empty("by_hand", &Claim::by_hand),
    unless_empty("overrides_hold", &Claim::overrides_hold),
};
constexpr std::tuple presence_fields{
    always("host", &Presence::host),
    always("boot", &Presence::boot),
    always("state", &Presence::state),
    always("healthy", &Presence::healthy),
    unless_empty("detail", &Presence::detail),
    unless_empty("since_ms", &Presence::since),
    unless_empty("needs_person", &Presence::needs_person),
    unless_empty("needed_since_ms", &Presence::needed_since),
    unless_empty("blocked_by", &Presence::blocked_by),
    unless_empty("failing", &Presence::failing),
    unless_empty("regressed", &Presence::regressed),
    unless_empty("on_probation", &Presence::on_probation),
    unless_empty("accepts", &Presence::accepts),
    always("awaits_reboot", &Presence::awaits_reboot),
    unless_empty("suspect", &Presence::suspect),
    unless_empty("recovered", &Presence::is_recovered),
    unless_empty("version", &Presence::version),
    unless_empty("action", &Presence::action),
    unless_empty("reverts", &Presence::reverts),
    unless_empty("why_no_runs", &Presence::why_no_runs),
};
constexpr std::tuple wish_fields{
    always("reason", &Wish::reason),
    always("by", &Wish::by),
    always("at_ms", &Wish::at),
    unless_empty("priority", &Wish::priority),
    unless_empty("now", &Wish::ignores_windows),
    unless_empty("overrides_hold", &Wish::overrides_hold),
};
constexpr std::tuple entry_fields{
    always("at_ms", &Entry::at),
    unless_empty("machine", &Entry::machine),
    unless_empty("host", &Entry::host),
    unless_empty("detail", &Entry::detail),
    unless_empty("by", &Entry::by),
};

}  // namespace

bool is_machine_id(std::string_view text) {
  return !text.empty() && text.size() <= 128 && is_alphanumeric_or(text, ".-_");
}

bool can_be_machine(std::string_view text) {
  if (text.empty() || text.size() > machine_bytes_max) return false;
  for (std::size_t at = 0; at < text.size();) {
    const Utf8Character next = first_character(text.substr(at));
    if (!next.valid) return false;
    at += next.bytes;
  }
  return true;
}

std::string to_json(const Claim& claim) {
  Json json = lenient::object_of(claim, claim_fields);
  if (!claim.host.empty()) json["owner"] = claim.host;
  if (!claim.reason.empty()) json["note"] = claim.reason;
  return text_of(json);
}

Claim claim_from_json(std::string_view text) {
  const Json json = lenient::object_from(text).value_or(Json::object());
  Claim claim = lenient::record_in(json, claim_fields);
  if (!json.contains("host")) lenient::read(json, "owner", claim.host);
  if (!json.contains("reason")) lenient::read(json, "note", claim.reason);
  return claim;
}

std::string to_json(const Presence& presence) {
  Json json = lenient::object_of(presence, presence_fields);
  if (!presence.cluster.is_zero()) json["cluster"] = std::to_string(presence.cluster.value());
  return text_of(json);
}

Presence presence_from_json(std::string_view text) {
  const Json json = lenient::object_from(text).value_or(Json::object());
  Presence presence = lenient::record_in(json, presence_fields);
  presence.healthy = lenient::get<bool>(json, "healthy");  // a machine is healthy only if its record says so
  const auto cluster = lenient::get<std::string>(json, "cluster");
  presence.cluster = ClusterId(leading_number(cluster));
  return presence;
}

std::string to_json(const Trial& trial) { return text_of(lenient::object_of(trial, trial_fields)); }
Trial trial_from_json(std::string_view text) { return lenient::record_from(text, trial_fields).value_or(Trial{}); }

std::string to_json(const Wish& wish) { return text_of(lenient::object_of(wish, wish_fields)); }
Wish wish_from_json(std::string_view text) { return lenient::record_from(text, wish_fields).value_or(Wish{}); }

std::string_view name_of(Deed deed) { return deed_names[static_cast<std::size_t>(deed)]; }

std::string to_json(const Entry& entry) {
  Json json = lenient::object_of(entry, entry_fields);
  json["deed"] = name_of(entry.deed);
  return text_of(json);
}

std::optional<Entry> entry_from_json(std::string_view text) {
  const Json json = lenient::object_from(text).value_or(Json::object());
  const auto deed = lenient::get<std::string>(json, "deed");
  const auto found = std::find(deed_names.begin(), deed_names.end(), deed);
  if (found == deed_names.end()) return std::nullopt;
  Entry entry = lenient::record_in(json, entry_fields);
  entry.deed = static_cast<Deed>(found - deed_names.begin());
  return entry;
}

}  // namespace conclave::locksmith
