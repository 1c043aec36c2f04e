#include <algorithm>
#include <cstdlib>
#include <sstream>

#include "assignments.hpp"
#include "conclave/base/assert.hpp"

namespace conclave::command_line {
namespace {

bool is_among(char c, std::string_view all) { return all.find(c) != std::string_view::npos; }

/// The name of a shell variable at the front of `text`; empty if there is none.
std::string leading_identifier(std::string_view text) {
  if (text.empty() || is_among(text.front(), "0123456789")) return {};
  return std::string(text.substr(0, text.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_")));
}

/// The value with '_' for each byte that sh takes for quoted, so that only its syntax is left.
std::string unquoted_syntax(const Assignment& assignment) {
  std::string text = assignment.value + (assignment.rest.empty() ? "" : " " + assignment.rest);
  char quote = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (i < assignment.quoting.size() && assignment.quoting[i] != Quoting::none) {
      text[i] = '_';
    } else if (quote != 0) {
      text[i] = '_';
      if (c == quote) quote = 0;
    } else if (is_among(c, "\"'")) {
      quote = c;
    }
  }
  return text;
}

/// Whether sh would set further variables. It would not in "env A=1 command", and "--label disk=ssd" is not meant so.
bool sets_more_variables(const Assignment& assignment, ValueKind kind, const std::function<bool(const std::string&)>& is_setting) {
  std::string text = unquoted_syntax(assignment);
  std::ranges::replace_if(
      text, [](char c) { return is_among(c, ";&"); }, ' ');
  std::istringstream words(text);
  std::string word;
  words >> word;
  bool sets_more = false;
  bool ends_in_name = false;
  while (words >> word && !word.starts_with('#')) {
    const std::string name = leading_identifier(word);
    const bool assigns = !name.empty() && word[name.size()] == '=';
    ends_in_name = name == word;
    if (assigns)
      sets_more |= kind == ValueKind::plain || is_setting(name) || (kind == ValueKind::command && assignment.is_exported);
    else if (word != "export" && kind == ValueKind::command)
      return false;
  }
  return sets_more || (ends_in_name && assignment.is_exported && kind == ValueKind::plain);
}

/// Whether sh would substitute something for the text that begins at this byte.
bool is_expansion(const Assignment& assignment, std::size_t at) {
  const std::string_view text = std::string_view(assignment.value).substr(at);
  if (assignment.quoting[at] == Quoting::literal) return false;
  if (text.front() == '~') return at == 0 && assignment.quoting[at] == Quoting::none;
  if (text.front() != '$' || text.size() == 1) return text.front() == '`';
  return !leading_identifier(text.substr(1)).empty() || is_among(text[1], "{(0123456789@*#?-$!");
}

/// A command keeps its expansions for the shell that runs it. That shell lacks the file's variables that systemd did not pass on.
std::string expansion_problem(const Assignment& assignment, ValueKind kind, std::span<const Assignment> earlier) {
  const std::string_view value = assignment.value;
  char quote = 0;
  for (std::size_t i = 0; i < value.size(); ++i) {
    if (is_among(value[i], "\"'") && (quote == 0 || quote == value[i])) quote = quote == 0 ? value[i] : '\0';
    if (!is_expansion(assignment, i)) continue;
    if (kind == ValueKind::plain || (kind == ValueKind::flags && quote == 0))
      return std::string("only a shell can expand '") + value[i] +
             "'; write the value out, or put it in single quotes to keep it as text";
    if (value[i] != '$') continue;
    const std::string name = leading_identifier(value.substr(i + (value[i + 1] == '{' ? 2 : 1)));
    const auto is_not_passed_on = [&](const Assignment& other) { return other.name == name && !other.is_read_by_systemd; };
    if (name == assignment.name || (std::getenv(name.c_str()) == nullptr && std::ranges::any_of(earlier, is_not_passed_on)))
      return "the command does not get $" + name + " from this file; write the value out";
  }
  return {};
}

std::string syntax_problem(const Assignment& assignment, ValueKind kind) {
  const std::string& value = assignment.value;
  if (!assignment.rest.empty() && !assignment.rest.starts_with('#'))
    return "unexpected text '" + assignment.rest + "' after the closing quote";
  if (!assignment.is_quoted) {
    if (value.starts_with("[\"") || value.starts_with("['"))
      return "lists are only supported in TOML files, whose names end in .toml";
    if (value.starts_with("\u201C") || value.starts_with("\u201E"))
      return "the value has typographic quotes; use plain quotes (\")";
    if (kind == ValueKind::command) return {};
  }
  const std::string text = unquoted_syntax(assignment).substr(0, value.size());
  // sh reads " #" as the start of a comment, but systemd reads it as part of the value.
  if (text.find(" #") != std::string::npos || text.find("\t#") != std::string::npos)
    return "the value contains '#'; put the comment on its own line, or quote the value";
  const std::size_t at = text.find_first_of(kind == ValueKind::flags && !assignment.is_quoted ? ";" : ";&|<>()\"'");
  if (at == std::string::npos) return {};
  return std::string("the character ") + text[at] + " has a meaning only in a shell; remove it, or quote the whole value";
}

/// These lines are harmless unless systemd has read the file too, which the value in the environment shows.
std::string environment_problem(const Assignment& assignment, ValueKind kind, std::span<const Assignment> earlier) {
  const char* const found = std::getenv(assignment.name.c_str());
  const std::string_view passed = found == nullptr ? "" : found;
  if (passed.empty() || passed == assignment.value) return {};
  if (assignment.is_read_by_systemd && passed.starts_with(assignment.value)) {
    const std::size_t more = passed.find_first_not_of(" \t", assignment.value.size());
    if (more != std::string_view::npos && passed[more] == '#' && !assignment.rest.empty())
      return "systemd has made the comment a part of the value; put the comment on its own line";
    if (more == std::string_view::npos && kind == ValueKind::plain)
      return "systemd has kept the blank before the last backslash; remove that backslash";
  }
  for (const Assignment& other : earlier)
    if (assignment.is_exported && other.is_read_by_systemd && other.name == assignment.name && other.value == passed)
      return "systemd ignores 'export' and has used line " + std::to_string(other.line) + " instead; remove one of the two lines";
  return {};
}

}  // namespace

std::string ambiguity_of(const Assignment& assignment, ValueKind kind, std::span<const Assignment> earlier,
                         const std::function<bool(const std::string&)>& is_setting) {
  CONCLAVE_ASSERT(assignment.quoting.size() == assignment.value.size());
  if (sets_more_variables(assignment, kind, is_setting))
    return "only a shell can set several variables in one line; give each its own line, or quote the value";
  if (kind == ValueKind::foreign) return {};
  for (const std::string& problem : {assignment.problem, expansion_problem(assignment, kind, earlier),
                                     syntax_problem(assignment, kind), environment_problem(assignment, kind, earlier)})
    if (!problem.empty()) return problem;
  return {};
}

}  // namespace conclave::command_line
