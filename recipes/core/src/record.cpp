#include "conclave/recipes_core/record.hpp"

#include <algorithm>

#include "conclave/base/base64.hpp"
#include "conclave/base/lenient_json.hpp"
#include "conclave/base/text.hpp"

namespace conclave::recipes::core {
namespace {

using lenient::always;
using lenient::Json;
using lenient::unless_empty;

constexpr std::tuple place_fields{
    always("owner", &Record::owner),
    always("at_ms", &Record::at_millis),
    unless_empty("note", &Record::note),
    unless_empty("waiting_ttl_ms", &Record::waiting_ttl_millis),
};
constexpr std::tuple reboot_fields{
    always("machine", &RebootRecord::machine),
    always("boot", &RebootRecord::boot),
    always("host", &RebootRecord::host),
    always("at_ms", &RebootRecord::at_millis),
    unless_empty("reason", &RebootRecord::reason),
    unless_empty("deadline_ms", &RebootRecord::deadline_millis),
};

/// A negative number counts as zero.
std::uint64_t count_in(const Json& json, const char* name) {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(0, lenient::get<std::int64_t>(json, name)));
}

}  // namespace

std::string to_json(const Record& record) {
  Json json = lenient::object_of(record, place_fields);
  if (record.weight != 1) json["weight"] = record.weight;
  if (record.value && is_utf8(*record.value)) json["value"] = *record.value;
  if (record.value && !is_utf8(*record.value)) json["value_base64"] = to_base64(*record.value);
  return lenient::text_of(json);
}

Record record_from_json(std::string_view text) {
  const auto json = lenient::object_from(text);
  if (!json) return {};
  Record record = lenient::record_in(*json, place_fields);
  record.weight = std::max<std::uint64_t>(1, count_in(*json, "weight"));
  if (json->contains("value")) record.value = lenient::get<std::string>(*json, "value");
  if (json->contains("value_base64")) record.value = from_base64(lenient::get<std::string>(*json, "value_base64")).value_or("");
  return record;
}

std::string proclaimed_in(std::string_view text) {
  const auto json = lenient::object_from(text);
  if (!json || !json->contains("owner") || !json->contains("at_ms")) return std::string(text);
  return record_from_json(text).value.value_or("");
}

std::string to_json(const SlotsRecord& record) {
  Json json = lenient::object_from(record.others).value_or(Json::object());
  json["slots"] = record.slots;
  if (!record.admitted.is_zero()) json["admitted"] = record.admitted.value();
  if (record.paused) json["paused"] = true;
  return lenient::text_of(json);
}

std::optional<SlotsRecord> slots_from_json(std::string_view text) {
  const auto json = lenient::object_from(text);
  if (!json || !json->contains("slots") || lenient::get<std::int64_t>(*json, "slots") < 0) return std::nullopt;
  SlotsRecord record;
  record.slots = count_in(*json, "slots");
  record.admitted = Revision(count_in(*json, "admitted"));
  lenient::read(*json, "paused", record.paused);
  Json others = *json;
  for (const char* const known : {"slots", "admitted", "paused"}) others.erase(known);
  if (!others.empty()) record.others = lenient::text_of(others);
  return record;
}

std::string to_json(const RebootRecord& record) {
  Json json = lenient::object_of(record, reboot_fields);
  if (record.taken_again != 0) json["taken_again"] = record.taken_again;
  return lenient::text_of(json);
}

std::optional<RebootRecord> reboot_from_json(std::string_view text) {
  const auto json = lenient::object_from(text);
  if (!json) return std::nullopt;
  RebootRecord record = lenient::record_in(*json, reboot_fields);
  record.taken_again = count_in(*json, "taken_again");
  if (record.machine.empty()) return std::nullopt;
  return record;
}

}  // namespace conclave::recipes::core
