#include "settings_lines.hpp"

#include <toml++/toml.h>

#include <algorithm>
#include <optional>
#include <sstream>
#include <utility>

namespace conclave::command_line {
namespace {

std::optional<std::string> text_of_value(const toml::node& node) {
  if (const auto* text = node.as_string()) return text->get();
  if (const auto* number = node.as_integer()) return std::to_string(number->get());
  if (const auto* truth = node.as_boolean()) return truth->get() ? "true" : "false";
  if (!node.is_floating_point()) return std::nullopt;
  std::ostringstream number;
  number << node.value_or(0.0);
  return number.str();
}

bool is_blank(char c) { return c == ' ' || c == '\t'; }

std::string_view trimmed(std::string_view text) {
  while (!text.empty() && is_blank(text.front())) text.remove_prefix(1);
  while (!text.empty() && is_blank(text.back())) text.remove_suffix(1);
  return text;
}

bool is_name(std::string_view text) {
  return !text.empty() && std::all_of(text.begin(), text.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' || c == '-' || c == '.';
  });
}

/// Without its quotes and what comes after them; an error says what is wrong.
Result<std::string> unquoted(std::string_view value) {
  if (value.starts_with("[\"") || value.starts_with("['"))
    return fail(Errc::invalid_argument, "a list is TOML, for which the name of the file ends in .toml");
  if (value.starts_with("\u201C") || value.starts_with("\u201E"))
    return fail(Errc::invalid_argument, "these quotes are typographic; write \"");
  if (value.empty() || (value.front() != '"' && value.front() != '\'')) return std::string(value);
  if (value.size() > 1 && value.back() == value.front()) return std::string(value.substr(1, value.size() - 2));
  const std::size_t end = value.find(value.front(), 1);
  if (end == std::string_view::npos) return fail(Errc::invalid_argument, "the quote is not closed");
  const std::string_view rest = trimmed(value.substr(end + 1));
  if (!rest.starts_with('#')) return fail(Errc::invalid_argument, "'" + std::string(rest) + "' stands after the closing quote");
  return std::string(value.substr(1, end - 1));
}

}  // namespace

Result<std::vector<SettingsLine>> lines_of_toml(std::string_view text, const std::string& path) {
  toml::table table;
  try {
    table = toml::parse(text, path);
  } catch (const toml::parse_error& error) {
    return wrong_line(path, error.source().begin.line, std::string(error.description()));
  }
  std::vector<SettingsLine> lines;
  for (const auto& [key, node] : std::as_const(table)) {
    SettingsLine line{std::string(key.str()), {}, key.source().begin.line, false};
    const auto add = [&](const toml::node& one) {
      auto value = text_of_value(one);
      if (value) line.values.push_back(std::move(*value));
      return value.has_value();
    };
    const auto* list = node.as_array();
    if (list == nullptr ? !add(node) : !std::all_of(list->begin(), list->end(), add))
      return wrong_line(path, line.line,
                        "'" + line.name + "' must be a text in quotes, a number, true or false, or a list of them");
    lines.push_back(std::move(line));
  }
  std::sort(lines.begin(), lines.end(), [](const SettingsLine& a, const SettingsLine& b) { return a.line < b.line; });
  return lines;
}

Result<std::vector<SettingsLine>> lines_of_variables(std::string_view text, const std::string& path) {
  std::vector<SettingsLine> lines;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    std::string_view line = trimmed(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.empty() || line.front() == '#' || line.front() == ';') continue;
    if (line.starts_with("export ") || line.starts_with("export\t")) line = trimmed(line.substr(7));
    const std::size_t equals = line.find('=');
    if (equals == std::string_view::npos || equals == 0) return wrong_line(path, number, "is no NAME=VALUE");
    const std::string name(trimmed(line.substr(0, equals)));
    if (!is_name(name)) return wrong_line(path, number, "'" + name + "' is no name of a setting");
    const std::string_view written = trimmed(line.substr(equals + 1));
    auto value = unquoted(written);
    if (!value) return wrong_line(path, number, name + ": " + value.error().context);
    const bool is_quoted = written.starts_with('"') || written.starts_with('\'');
    lines.push_back({name, {std::move(*value)}, number, is_quoted});
  }
  return lines;
}

}  // namespace conclave::command_line
