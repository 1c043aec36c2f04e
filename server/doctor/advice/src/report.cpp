#include "conclave/advice/report.hpp"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "conclave/base/parse_number.hpp"
#include "conclave/json/parse.hpp"

namespace conclave::advice {
namespace {

using Json = nlohmann::ordered_json;

// In the order of the enumerators.
constexpr std::array step_names{"none", "wait", "wait", "configure", "configure", "start", "admit", "recover", "evict", "reclaim"};
constexpr std::array kind_names{"member", "set-aside", "backup", "snapshot"};
constexpr std::array state_names{"unreachable", "recovering", "waiting", "running"};

Json json_of(const Report::Copy& copy) {
  const auto number = [](auto id) { return id.is_zero() ? Json() : Json(id.value()); };
  return {{"kind", kind_names.at(static_cast<std::size_t>(copy.kind))},
          {"member", copy.member},
          {"place", copy.place},
          {"cluster", to_string(copy.history.cluster)},
          {"timeline", to_string(copy.history.timeline)},
          {"term", number(copy.term)},
          {"index", copy.index.value()},
          {"revision", number(copy.revision)},
          {"time", copy.time.empty() ? Json() : Json(copy.time)},
          {"newest", copy.newest},
          {"lacks", copy.lacks}};
}

Json json_of(const Report::Member& member) {
  return {{"name", member.name},
          {"state", state_names.at(static_cast<std::size_t>(member.state))},
          {"detail", member.detail},
          {"client_address", member.client_address},
          {"peer_address", member.peer_address},
          {"has_data", member.has_data},
          {"is_member", member.is_member}};
}

Json json_of(const Choice& choice) { return {{"keep", choice.member}, {"loses", choice.loses}}; }

template <class Item>
Json array_of(const std::vector<Item>& items) {
  Json array = Json::array();
  for (const Item& item : items) array.push_back(json_of(item));
  return array;
}

// A missing field reads as empty.
Json field_in(const Json& object, const char* name) { return object.contains(name) ? object[name] : Json(); }
std::string as_text(const Json& value) { return value.is_string() ? value.get<std::string>() : std::string(); }
std::string text_in(const Json& object, const char* name) { return as_text(field_in(object, name)); }
bool flag_in(const Json& object, const char* name) { return field_in(object, name) == true; }

/// Ids are strings, because they exceed what JavaScript and jq can represent.
std::uint64_t number_in(const Json& object, const char* name) {
  const Json value = field_in(object, name);
  if (value.is_number_unsigned()) return value.get<std::uint64_t>();
  return leading_number(as_text(value));
}

template <class Enum, class Names>
Result<Enum> enumerator_in(const Json& object, const char* name, const Names& names) {
  const std::string text = text_in(object, name);
  const auto found = std::find(names.begin(), names.end(), text);
  if (found != names.end()) return static_cast<Enum>(found - names.begin());
  return fail(Errc::unsupported,
              std::string("the member's diagnosis has the unknown ") + name + " '" + text + "'; upgrade conclavectl");
}

Result<void> read_lists(const Json& json, Report& report) {
  for (const Json& copy : json["copies"]) {
    const auto kind = enumerator_in<StateCopy::Kind>(copy, "kind", kind_names);
    if (!kind) return fail(kind.error());
    report.copies.push_back({*kind,
                             text_in(copy, "member"),
                             text_in(copy, "place"),
                             {ClusterId(number_in(copy, "cluster")), TimelineId(number_in(copy, "timeline"))},
                             Term(number_in(copy, "term")),
                             Index(number_in(copy, "index")),
                             Revision(number_in(copy, "revision")),
                             text_in(copy, "time"),
                             flag_in(copy, "newest"),
                             text_in(copy, "lacks")});
  }
  for (const Json& member : json["members"]) {
    const auto state = enumerator_in<Report::Member::State>(member, "state", state_names);
    if (!state) return fail(state.error());
    report.members.push_back({text_in(member, "name"), *state, text_in(member, "detail"), text_in(member, "client_address"),
                              text_in(member, "peer_address"), flag_in(member, "has_data"), flag_in(member, "is_member")});
  }
  for (const Json& target : json["targets"]) report.targets.push_back(as_text(target));
  for (const Json& choice : json["choices"]) report.choices.push_back({text_in(choice, "keep"), text_in(choice, "loses")});
  const auto is_listed = [&](const std::string& name) { return report.member(name) != nullptr; };
  if (!is_listed(report.seen_by) || (!report.leader.empty() && !is_listed(report.leader)) ||
      !std::ranges::all_of(report.targets, is_listed) || (report.step >= Step::start && report.targets.empty()))
    return fail(Errc::malformed, "the member's diagnosis does not list the members that it refers to");
  return {};
}

}  // namespace

const Report::Member* Report::member(std::string_view name) const {
  const auto found = std::ranges::find(members, name, &Member::name);
  return found == members.end() ? nullptr : &*found;
}

const Report::Copy* Report::data_of(std::string_view name) const {
  const auto found =
      std::ranges::find_if(copies, [&](const Copy& copy) { return copy.kind == StateCopy::Kind::member && copy.member == name; });
  return found == copies.end() ? nullptr : &*found;
}

std::string encode_report(const Report& report) {
  const Json json{{"seen_by", report.seen_by},
                  {"leader", report.leader},
                  {"copies", array_of(report.copies)},
                  {"members", array_of(report.members)},
                  {"step", step_names.at(static_cast<std::size_t>(report.step))},
                  {"targets", report.targets},
                  {"problem", report.problem},
                  {"loses", report.loses},
                  {"lost", report.lost},
                  {"plan", report.plan},
                  {"choices", array_of(report.choices)},
                  {"refusal", report.refusal},
                  {"missing_voters", report.missing_voters},
                  {"needs_replace", report.needs_replace},
                  {"peer_scheme", report.peer_scheme}};
  return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

Result<Report> decode_report(std::string_view text) {
  const Json json = parse_json<Json>(text, nullptr, false);
  for (const char* field :
       {"seen_by", "leader", "copies", "members", "step", "targets", "problem", "loses", "lost", "plan", "choices", "refusal"})
    if (!json.contains(field)) return fail(Errc::malformed, std::string("the member's diagnosis lacks the field ") + field);
  const auto step = enumerator_in<Step>(json, "step", step_names);
  if (!step) return fail(step.error());
  Report report{.seen_by = text_in(json, "seen_by"),
                .leader = text_in(json, "leader"),
                .step = *step,
                .problem = text_in(json, "problem"),
                .loses = text_in(json, "loses"),
                .lost = text_in(json, "lost"),
                .plan = text_in(json, "plan"),
                .refusal = text_in(json, "refusal"),
                .missing_voters = number_in(json, "missing_voters"),
                .needs_replace = flag_in(json, "needs_replace"),
                .peer_scheme = text_in(json, "peer_scheme")};
  if (const auto read = read_lists(json, report); !read) return fail(read.error());
  if (report.step == Step::configure && report.targets.empty() && !report.choices.empty()) report.step = Step::choose;
  return report;
}

}  // namespace conclave::advice
