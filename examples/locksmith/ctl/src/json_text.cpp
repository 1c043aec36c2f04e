#include "json_text.hpp"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <vector>

#include "conclave/base/text.hpp"
#include "conclave/json/parse.hpp"

namespace conclave::locksmith::ctl {
namespace {

/// Explains a syntax error at byte `at`. `said` is nlohmann's message.
std::string cause_at(std::string_view text, std::size_t at, std::string said) {
  const std::string_view before = text.substr(0, at);
  const char sign = at < text.size() ? text[at] : '\0';
  const std::size_t last = before.find_last_not_of(" \t\r\n");
  if ((sign == '}' || sign == ']') && last != std::string_view::npos && before[last] == ',')
    return std::string("trailing comma before ") + sign;
  if (sign == '/' || sign == '#' || before.ends_with('/')) return "comments are not allowed";
  if (sign == '\'') return "strings need double quotes";
  // "[json.exception...] parse error at line 1, column 2: syntax error while parsing value - unexpected end of input; expected ..."
  const std::size_t dash = said.rfind(" - ");
  return dash == std::string::npos ? said.substr(said.rfind(": ") + 2) : said.substr(dash + 3);
}

}  // namespace

Result<std::string> read_json_text(std::string_view bytes, std::string_view name) {
  auto text = decode_text(bytes, name);
  if (!text) return text;
  // The parser would keep only the last of two fields with the same name. That loses nothing if they are the same scalar.
  std::vector<std::map<std::string, std::string>> open;
  std::optional<std::string> key;  // whose value comes next
  std::optional<std::string> twice;
  const auto look = [&](int, nlohmann::json::parse_event_t event, const nlohmann::json& value) {
    using Event = nlohmann::json::parse_event_t;
    if (key) {
      const std::string scalar = event == Event::value ? value.dump() : "";
      const auto [first, is_new] = open.back().emplace(*key, scalar);
      if (!is_new && (scalar.empty() || first->second != scalar)) twice = key;
    }
    key = event == Event::key ? std::optional(value.get<std::string>()) : std::nullopt;
    if (event == Event::object_start) open.emplace_back();
    if (event == Event::object_end) open.pop_back();
    return event != Event::object_end;  // the parser scans an object's siblings at its end, so none are kept
  };
  try {
    [[maybe_unused]] const nlohmann::json read = parse_json<nlohmann::json>(*text, look);
  } catch (const nlohmann::json::parse_error& error) {
    const std::size_t at = error.byte == 0 ? 0 : std::min(error.byte - 1, text->size());
    const auto line = 1 + std::count(text->begin(), text->begin() + static_cast<std::ptrdiff_t>(at), '\n');
    return fail(Errc::malformed,
                std::string(name) + ":" + std::to_string(line) + ": invalid JSON: " + cause_at(*text, at, error.what()));
  } catch (const nlohmann::json::out_of_range&) {
    return fail(Errc::malformed, std::string(name) + ": invalid JSON: a number is too large");
  }
  if (twice) return fail(Errc::malformed, std::string(name) + ": an object has the field \"" + *twice + "\" twice");
  return text;
}

}  // namespace conclave::locksmith::ctl
