#include "old_spelling.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "conclave/json/parse.hpp"
#include "conclave/locksmith_core/records.hpp"

namespace conclave::locksmith::ctl {
namespace {

constexpr std::uint64_t slots_max = 1000;

auto malformed(std::string what) { return fail(Errc::malformed, "the old semaphore " + std::move(what)); }

/// Refuses what a parser would read in silence: nesting, and a field that is there twice.
Result<nlohmann::json> parsed(std::string_view text) {
  if (text.size() > old_semaphore_bytes_max) return malformed("is larger than 1,000,000 bytes");
  std::set<std::string> seen;
  std::string twice;
  bool deep = false;
  const auto look = [&](int depth, nlohmann::json::parse_event_t event, const nlohmann::json& value) {
    if (event == nlohmann::json::parse_event_t::key && depth == 1 && !seen.insert(value.get<std::string>()).second)
      twice = value.get<std::string>();
    deep = deep || depth > 2;
    return !deep;  // what is nested deeper is thrown away as it comes
  };
  nlohmann::json json = parse_json<nlohmann::json>(text, look, false);
  if (deep) return malformed("is nested too deeply");
  if (json.is_discarded() || !json.is_object()) return malformed("is not a JSON object");
  if (!twice.empty()) return malformed("has the field \"" + twice + "\" twice");
  return json;
}

Result<std::vector<std::string>> holders_of(const nlohmann::json& json) {
  std::vector<std::string> holders;
  const auto field = json.find("holders");
  if (field == json.end() || field->is_null()) return holders;
  if (!field->is_array()) return malformed("must have a list as \"holders\"");
  for (const nlohmann::json& one : *field) {
    if (!one.is_string() || !can_be_machine(one.get<std::string>()))
      return malformed("has a holder that is not a string of 1 to 1024 bytes");
    holders.push_back(one.get<std::string>());
  }
  std::sort(holders.begin(), holders.end());
  if (const auto twice = std::adjacent_find(holders.begin(), holders.end()); twice != holders.end())
    return malformed("has the holder '" + *twice + "' twice");
  if (holders.size() > slots_max) return malformed("has more than 1000 holders");
  return holders;
}

Result<std::uint64_t> slots_in(const nlohmann::json& json, const char* name) {
  const auto field = json.find(name);
  if (field == json.end() || !field->is_number_unsigned() || field->get<std::uint64_t>() > slots_max)
    return malformed(std::string("needs a field \"") + name + "\" from 0 to 1000");
  return field->get<std::uint64_t>();
}

Result<void> only(const nlohmann::json& json, const std::set<std::string>& known) {
  for (const auto& [name, value] : json.items())
    if (!known.contains(name)) return malformed("has an unknown field \"" + name + "\"");
  return {};
}

}  // namespace

std::vector<std::string> modern_words(const std::vector<std::string>& words, const std::vector<std::string_view>& long_flags,
                                      const std::vector<std::string_view>& text_flags) {
  std::vector<std::string> out;
  bool over = false;
  bool is_text = false;
  for (const std::string& word : words) {
    if (std::exchange(is_text, false)) {
      out.push_back(word);
      continue;
    }
    over = over || word == "--";
    const bool one_dash = word.size() > 2 && word[0] == '-' && word[1] != '-';
    const std::string_view name = one_dash ? std::string_view(word).substr(1, word.find('=') - 1) : std::string_view();
    const bool known = !over && one_dash && std::find(long_flags.begin(), long_flags.end(), name) != long_flags.end();
    out.push_back(known ? "-" + word : word);
    is_text = out.back().starts_with("--") && std::ranges::contains(text_flags, std::string_view(out.back()).substr(2));
  }
  return out;
}

Result<OldSemaphore> old_semaphore_of(std::string_view text) {
  const auto json = parsed(text);
  if (!json) return fail(json.error());
  OldSemaphore old;
  auto holders = holders_of(*json);
  if (!holders) return fail(std::move(holders.error()));
  old.holders = std::move(*holders);
  const bool airlock = json->contains("total_slots");
  const auto max = slots_in(*json, airlock ? "total_slots" : "max");
  if (!max) return fail(max.error());
  old.max = *max;
  if (airlock) {
    if (const auto known = only(*json, {"total_slots", "holders"}); !known) return fail(known.error());
    return old;
  }
  if (const auto known = only(*json, {"semaphore", "max", "holders"}); !known) return fail(known.error());
  const auto free = json->find("semaphore");
  if (free == json->end() || !free->is_number_integer()) return malformed("needs an integer field \"semaphore\"");
  const auto expected = static_cast<std::int64_t>(old.max) - static_cast<std::int64_t>(old.holders.size());
  if (free->is_number_unsigned() && free->get<std::uint64_t>() > slots_max) return malformed("has too many free slots");
  if (free->get<std::int64_t>() != expected)
    return malformed("is inconsistent: " + std::to_string(free->get<std::int64_t>()) + " free slots and " +
                     std::to_string(old.holders.size()) + " holders do not add up to " + std::to_string(old.max));
  return old;
}

}  // namespace conclave::locksmith::ctl
