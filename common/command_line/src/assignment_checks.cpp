#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <sstream>

#include "assignments.hpp"
#include "conclave/base/assert.hpp"

namespace conclave::command_line {
namespace {

bool is_among(char c, std::string_view all) { return all.find(c) != std::string_view::npos; }

bool is_alphanumeric(char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0; }

bool is_in_capitals(std::string_view name) { return !name.empty() && !has_small_letter(name); }

Finding wrong_if(bool is_wrong, std::string text) { return {is_wrong ? Severity::wrong : Severity::doubtful, std::move(text)}; }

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
Finding check_further_variables(const Assignment& assignment, ValueKind kind, const LineContext& context) {
  std::string text = unquoted_syntax(assignment);
  std::ranges::replace_if(text, [](char c) { return is_among(c, ";&"); }, ' ');
  std::istringstream words(text);
  std::string word;
  words >> word;
  const bool is_one_word = kind == ValueKind::plain || (kind == ValueKind::foreign && !word.starts_with('-'));
  Severity severity = Severity::none;
  std::string last_name;
  while (words >> word && !word.starts_with('#')) {
    const std::string name = leading_identifier(word);
    last_name = name == word ? name : "";
    if (name.empty() || word[name.size()] != '=') {
      if (word != "export" && kind == ValueKind::command) return {};
    } else if (context.is_setting(name)) {
      severity = Severity::hides_setting;
    } else if (is_one_word) {
      severity = std::max(severity, Severity::wrong);
    } else if (kind == ValueKind::command && assignment.is_exported) {
      severity = std::max(severity, Severity::doubtful);  // as in "make TARGET=drain"
    }
  }
  if (!last_name.empty() && assignment.is_exported && is_one_word)
    severity = std::max(severity, is_in_capitals(last_name) ? Severity::wrong : Severity::doubtful);
  return {severity, "only a shell can set several variables in one line; give each its own line, or quote the value"};
}

/// Whether sh would substitute something for the text that begins at this byte.
bool is_expansion(const Assignment& assignment, std::size_t at) {
  const std::string_view text = std::string_view(assignment.value).substr(at);
  if (assignment.quoting[at] == Quoting::literal) return false;
  if (text.front() == '~') return at == 0 && assignment.quoting[at] == Quoting::none;
  if (text.front() != '$' || text.size() == 1) return text.front() == '`';
  return !leading_identifier(text.substr(1)).empty() || is_among(text[1], "{(0123456789@*#?-$!");
}

/// A command keeps its expansions for the shell that runs it. That shell lacks the file's variables that are not passed on.
Finding check_expansions(const Assignment& assignment, ValueKind kind, const LineContext& context) {
  const std::string_view value = assignment.value;
  Finding finding;
  char quote = 0;
  for (std::size_t i = 0; i < value.size() && finding.severity < Severity::wrong; ++i) {
    if (is_among(value[i], "\"'") && (quote == 0 || quote == value[i])) quote = quote == 0 ? value[i] : '\0';
    if (!is_expansion(assignment, i)) continue;
    const std::string name = value[i] == '$' ? leading_identifier(value.substr(i + (value[i + 1] == '{' ? 2 : 1))) : "";
    const auto sets_it = [&](const Assignment& other) { return other.name == name; };
    if (kind != ValueKind::command && (kind != ValueKind::flags || quote == 0)) {
      // The "$" in "svc$prod" is probably text, unlike that in "web$ROLE" or "web-$role".
      const bool is_text = value[i] == '$' && i > 0 && is_alphanumeric(value[i - 1]) && !is_among(value[i + 1], "{(") &&
                           !is_in_capitals(name) && std::ranges::none_of(context.earlier, sets_it);
      finding = wrong_if(!is_text, std::string("only a shell can expand '") + value[i] +
                                       "'; write the value out, or put it in single quotes to keep it as text");
      continue;
    }
    const auto is_skipped = [&](const Assignment& other) { return sets_it(other) && !other.is_read_by_systemd; };
    const bool is_set = std::getenv(name.c_str()) != nullptr || context.passed_on.contains(name);
    if (name == assignment.name || (!is_set && std::ranges::any_of(context.earlier, is_skipped)))
      return {Severity::wrong, "the command does not get $" + name + " from this file; write the value out"};
  }
  return finding;
}

/// Whether a special character of sh is just a part of a word, as in "R&D", "o'brien" and "ca(1).pem", but not in "web;".
bool is_within_word(std::string_view text, std::size_t at) {
  if (text[at] == ')') return text.find('(') < at;
  if (is_among(text[at], "\"'") && std::ranges::count(text, text[at]) != 1) return false;
  return at > 0 && at + 1 < text.size() && is_alphanumeric(text[at + 1]) && (text[at] == '(' || is_alphanumeric(text[at - 1]));
}

Finding check_syntax(const Assignment& assignment, ValueKind kind) {
  const std::string& value = assignment.value;
  if (!assignment.rest.empty() && !assignment.rest.starts_with('#')) {
    const std::string shown = kind == ValueKind::foreign ? "" : "'" + assignment.rest + "' ";  // it may be a secret
    return {Severity::wrong, "unexpected text " + shown + "after the closing quote"};
  }
  if (!assignment.is_quoted) {
    if (kind != ValueKind::foreign && (value.starts_with("[\"") || value.starts_with("['")))
      return {Severity::wrong, "lists are only supported in TOML files, whose names end in .toml"};
    if (value.starts_with("\u201C") || value.starts_with("\u201E"))
      return {Severity::wrong, "the value has typographic quotes; use plain quotes (\")"};
    if (kind == ValueKind::command) return {};
  }
  const std::string text = unquoted_syntax(assignment).substr(0, value.size());
  // sh reads " #" as the start of a comment, but systemd reads it as part of the value.
  if (text.find(" #") != std::string::npos || text.find("\t#") != std::string::npos)
    return {Severity::wrong, "the value contains '#'; put the comment on its own line, or quote the value"};
  const bool has_flags = kind == ValueKind::flags || (kind == ValueKind::foreign && value.starts_with('-'));
  Finding finding;
  for (std::size_t at = 0; at < text.size() && finding.severity < Severity::wrong; ++at) {
    if (!is_among(text[at], has_flags && !assignment.is_quoted ? ";" : ";&|<>()\"'")) continue;
    finding =
        wrong_if(assignment.is_quoted || !is_within_word(value, at),
                 std::string("the character ") + text[at] + " has a meaning only in a shell; remove it, or quote the whole value");
  }
  return finding;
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

Finding finding_of(const std::string& problem) { return {problem.empty() ? Severity::none : Severity::wrong, problem}; }

/// Whether the quotes within the outer pair form pairs of their own, as in "logger "going down"", but not in "a" && "b".
bool has_nested_quotes(std::string_view text) {
  if (text.size() < 2 || !is_among(text.front(), "\"'") || text.back() != text.front()) return false;
  const char quote = text.front();
  std::size_t count = 0;
  for (std::size_t i = 1; i + 1 < text.size(); ++i) {
    if (text[i] != quote || count++ % 2 == 1) continue;
    // 'grep '$NAME' file' leaves its quotes in order to expand the variable.
    if (is_alphanumeric(text[i - 1]) || is_among(text[i + 1], quote == '"' ? " \t;&|\"'" : " \t;&|\"'$")) return false;
  }
  return count > 0 && count % 2 == 0;
}

/// A command line that sh or systemd would garble may still have only one sensible meaning. Returns nothing if it does not.
std::optional<CheckedValue> read_as_written(const Assignment& assignment, ValueKind kind) {
  const std::string& text = assignment.written;
  if (assignment.is_continued || (kind != ValueKind::command && kind != ValueKind::flags)) return std::nullopt;
  // systemd has put its own reading of flags on the command line, where the program cannot replace it.
  const bool is_replaceable = kind == ValueKind::command || !assignment.is_read_by_systemd;
  const bool has_problem = !assignment.problem.empty();
  if (kind == ValueKind::command && has_problem && text.starts_with('#'))
    return CheckedValue{"", {Severity::doubtful, "the value counts as empty; put the comment on its own line"}, assignment.value};
  for (const char* const escape : {"\\\\", "\\\"", "\\'", "\\$", "\\`"})
    if (text.find(escape) != std::string::npos) return std::nullopt;  // it could be meant for the file or for the command
  if (kind == ValueKind::command && has_problem && !assignment.is_quoted)
    return CheckedValue{text, {Severity::doubtful, "the command keeps its backslashes; quote the whole value"}, assignment.value};
  if (!has_nested_quotes(text)) return std::nullopt;

  // systemd takes the first two quotes for a pair, and the rest of the line for unquoted text.
  const std::size_t second = text.find(text.front(), 1);
  std::string tail = text.substr(second + 1);
  const bool splits_alike = tail.find_first_of(" \t\\\"'") + 2 == tail.size();  // as in "--label "disk=ssd""
  if (!is_replaceable && !splits_alike) return std::nullopt;
  std::erase(tail, '\\');
  return CheckedValue{text.substr(1, text.size() - 2),
                      {Severity::doubtful, R"(the inner quotes are kept as written; use one pair of double quotes, and \" inside)"},
                      text.substr(1, second - 1) + tail};
}

}  // namespace

CheckedValue check_assignment(const Assignment& assignment, ValueKind kind, const LineContext& context) {
  CONCLAVE_ASSERT(assignment.quoting.size() == assignment.value.size());
  const Finding of_environment = finding_of(environment_problem(assignment, kind, context.earlier));
  const Finding worst =
      std::ranges::max({check_further_variables(assignment, kind, context), finding_of(assignment.problem),
                        check_expansions(assignment, kind, context), check_syntax(assignment, kind), of_environment},
                       {}, &Finding::severity);
  auto meant = worst.severity == Severity::wrong ? read_as_written(assignment, kind) : std::nullopt;
  if (!meant) return {assignment.value, worst};

  // The other reading mends only the quoting.
  Assignment mended = assignment;
  mended.value = meant->value;
  mended.quoting.assign(mended.value.size(), assignment.written.starts_with('\'') ? Quoting::literal : Quoting::double_quotes);
  meant->finding =
      std::ranges::max({meant->finding, check_expansions(mended, kind, context), of_environment}, {}, &Finding::severity);
  return *meant;
}

}  // namespace conclave::command_line
