#include "assignments.hpp"

#include <algorithm>
#include <cctype>
#include <sstream>
#include <utility>

#include "conclave/base/assert.hpp"
#include "conclave/base/text.hpp"

namespace conclave::command_line {
namespace {

bool is_blank(char c) { return c == ' ' || c == '\t'; }

bool is_name(std::string_view text) { return !text.empty() && is_alphanumeric_or(text, "_-."); }

bool is_quote_mark(char c) { return c == '"' || c == '\''; }

/// Within double quotes, a backslash escapes only these, in both sh and systemd.
bool is_escapable(char c) { return std::string_view("\"\\`$\n").find(c) != std::string_view::npos; }

/// Moves one value from the front of `text` into an assignment, and leaves the line end that follows it.
class ValueReader {
 public:
  ValueReader(std::string_view& text, Assignment& assignment) : text_(text), assignment_(assignment) {}

  /// False if a closing quote is missing.
  [[nodiscard]] bool read() {
    const std::size_t size = text_.size();
    while (!text_.empty() && is_blank(text_.front())) take();
    if (text_.starts_with('#') && text_.size() != size) assignment_.problem = "put the comment on its own line";
    std::string_view start = text_;
    while (start.starts_with("\\\n")) start.remove_prefix(2);
    assignment_.is_quoted = !start.empty() && is_quote_mark(start.front());
    if (assignment_.is_quoted) return read_shell_word();
    read_unquoted();
    return true;
  }

 private:
  [[nodiscard]] bool at_line_end() const { return text_.empty() || text_.front() == '\n'; }

  char take() {
    CONCLAVE_ASSERT(!text_.empty());
    const char c = text_.front();
    text_.remove_prefix(1);
    if (c == '\n') assignment_.is_continued = true;
    return c;
  }

  void add(char c, Quoting quoting) {
    assignment_.value += c;
    assignment_.quoting.push_back(quoting);
  }

  void read_escaped() {
    if (text_.empty()) return;
    if (const char c = take(); c != '\n') add(c, Quoting::literal);
  }

  bool read_quoted(char quote) {
    while (!text_.empty()) {
      const char c = take();
      if (c == quote) return true;
      if (quote == '"' && c == '\\' && !text_.empty() && is_escapable(text_.front()))
        read_escaped();
      else
        add(c, quote == '"' ? Quoting::double_quotes : Quoting::literal);
    }
    return false;
  }

  /// Whether the quote just taken is like the second one in 'it's'. Its partner must not be sought in the settings below.
  [[nodiscard]] bool is_stray(char quote) const {
    const std::string_view scope = assignment_.is_read_by_systemd ? text_.substr(0, text_.find('\n')) : text_;
    return !assignment_.value.empty() && std::isalnum(static_cast<unsigned char>(assignment_.value.back())) != 0 &&
           is_quote_mark(assignment_.written.back()) && scope.find(quote) == std::string_view::npos;
  }

  bool read_shell_word() {
    bool has_unquoted = false;
    while (!at_line_end() && !is_blank(text_.front())) {
      const char c = take();
      if (is_quote_mark(c) && has_unquoted && is_stray(c)) {
        assignment_.problem = "the closing quote is missing";
      } else if (is_quote_mark(c)) {
        // After the first unquoted character, systemd keeps quotes as text.
        if (has_unquoted && assignment_.is_read_by_systemd)
          assignment_.problem = R"(sh and systemd read these quotes differently; use one pair of double quotes, and \" inside)";
        if (!read_quoted(c)) return false;
        continue;
      }
      has_unquoted = true;
      if (c == '\\')
        read_escaped();
      else
        add(c, Quoting::none);
    }
    std::string rest;
    while (!at_line_end()) rest += take();
    assignment_.rest = trimmed(rest, " \t");
    return true;
  }

  [[nodiscard]] bool is_one_bare_word() const {
    std::size_t end = 0;
    while (end < text_.size() && text_[end] != '\n' && !is_blank(text_[end]) && !is_quote_mark(text_[end]))
      end += text_[end] == '\\' ? 2U : 1U;
    end = text_.find_first_not_of(" \t", end);
    return end == std::string_view::npos || text_[end] == '\n';
  }

  /// As in systemd, the value is the rest of the line, with its blanks and quotes.
  void read_unquoted() {
    // sh cannot read several words. If systemd does not read them either, their backslashes are meant for the command.
    const bool keeps_backslashes = !assignment_.is_read_by_systemd && !is_one_bare_word();
    char quote = 0;
    while (!at_line_end()) {
      const char c = take();
      if (c != '\\') {
        if (is_quote_mark(c) && (quote == 0 || quote == c)) quote = quote == 0 ? c : '\0';
        add(c, Quoting::none);
        continue;
      }
      if (keeps_backslashes && !at_line_end())
        add(c, Quoting::literal);
      else if (quote != 0 && !at_line_end() && !is_escapable(text_.front()))
        assignment_.problem = "systemd removes the backslash that sh keeps; double it, or quote the whole value";
      read_escaped();
    }
    while (!assignment_.value.empty() && is_blank(assignment_.value.back()) && assignment_.quoting.back() == Quoting::none) {
      assignment_.value.pop_back();
      assignment_.quoting.pop_back();
    }
  }

  std::string_view& text_;
  Assignment& assignment_;
};

Result<Assignment> take_assignment(std::string_view& text, bool is_environment_file) {
  const std::size_t equals = text.substr(0, text.find('\n')).find('=');
  std::string_view name = trimmed(text.substr(0, equals), " \t");
  if (equals == std::string_view::npos || name.empty()) return fail(Errc::invalid_argument, "expected NAME=VALUE");
  Assignment assignment;
  assignment.is_exported = name.starts_with("export ") || name.starts_with("export\t");
  if (assignment.is_exported) name = trimmed(name.substr(7), " \t");
  assignment.name = name;
  if (!is_name(name)) return fail(Errc::invalid_argument, "invalid setting name '" + assignment.name + "'");
  // Programs look up only upper-case names in the environment.
  assignment.is_read_by_systemd = is_environment_file && !assignment.is_exported &&
                                  std::ranges::none_of(name, [](char c) { return (c >= 'a' && c <= 'z') || c == '-'; });
  text.remove_prefix(equals + 1);
  assignment.written = trimmed(text.substr(0, text.find('\n')), " \t");
  if (!ValueReader(text, assignment).read())
    return fail(Errc::invalid_argument, assignment.name + ": the closing quote is missing");
  return assignment;
}

/// The command of a line that cannot change any value, such as "set -a"; empty for other lines. systemd skips every line without
/// "=", but a setting would be lost with ". FILE", "unset NAME" or "export NAME VALUE".
std::string harmless_builtin(std::string_view line, std::span<const Assignment> earlier) {
  line = line.substr(0, line.find(" #"));
  if (line.find_first_of("=;&|\\") != std::string_view::npos) return {};
  std::istringstream words{std::string(line)};
  std::string command;
  std::string word;
  if (!(words >> command >> word)) return {};
  if (command == "set") return word.starts_with('-') || word.starts_with('+') ? command : "";
  if (command != "export") return command == "umask" || command == "ulimit" ? command : "";
  while (words >> word)
    if (std::ranges::find(earlier, word, &Assignment::name) == earlier.end()) return {};
  return command;
}

}  // namespace

bool has_small_letter(std::string_view name) {
  return std::ranges::any_of(name, [](char c) { return c >= 'a' && c <= 'z'; });
}

Result<std::vector<Assignment>> parse_assignments(std::string_view text, const std::string& path, bool is_environment_file) {
  std::vector<Assignment> assignments;
  for (std::size_t number = 1; !text.empty();) {
    const std::string_view before = text;
    const std::string_view line = trimmed(text.substr(0, text.find('\n')), " \t");
    if (std::string command = harmless_builtin(line, assignments); !command.empty()) {
      Assignment& builtin = assignments.emplace_back();
      builtin.name = std::move(command);
      builtin.line = number;
      builtin.is_builtin = true;
    } else if (!line.empty() && line.front() != '#' && line.front() != ';') {
      auto assignment = take_assignment(text, is_environment_file);
      if (!assignment) return fail(Errc::invalid_argument, path + ":" + std::to_string(number) + ": " + assignment.error().context);
      assignment->line = number;
      assignments.push_back(std::move(*assignment));
    }
    const std::size_t end = text.find('\n');
    text.remove_prefix(end == std::string_view::npos ? text.size() : end + 1);
    number += static_cast<std::size_t>(std::ranges::count(before.substr(0, before.size() - text.size()), '\n'));
  }
  return assignments;
}

}  // namespace conclave::command_line
