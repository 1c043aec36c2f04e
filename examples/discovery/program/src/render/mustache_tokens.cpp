#include "mustache_tokens.hpp"

#include <absl/strings/ascii.h>
#include <absl/strings/numbers.h>

#include <algorithm>
#include <cassert>
#include <kainjow/mustache.hpp>
#include <span>

namespace conclave::discovery::mustache {
namespace {

using Kind = Token::Kind;
using Component = kainjow::mustache::component<std::string>;

/// Finds the line of an offset.
class LineIndex {
 public:
  explicit LineIndex(std::string_view content) {
    for (std::size_t i = 0; i < content.size(); ++i)
      if (content[i] == '\n') ends_.push_back(i);
  }
  [[nodiscard]] std::size_t line_at(std::size_t offset) const {
    return 1 + static_cast<std::size_t>(std::lower_bound(ends_.begin(), ends_.end(), offset) - ends_.begin());
  }

 private:
  std::vector<std::size_t> ends_;
};

Unexpected syntax_error(const Source& source, std::size_t line, const std::string& cause) {
  return fail(Errc::invalid_argument, source.name + ":" + std::to_string(line) + ": invalid template: " + cause);
}

/// The library's messages end in " at OFFSET".
Unexpected parser_error(const Source& source, const LineIndex& lines, std::string message) {
  constexpr std::string_view at = " at ";
  const auto found = message.rfind(at);
  std::size_t offset = 0;
  if (found != std::string::npos && absl::SimpleAtoi(message.substr(found + at.size()), &offset)) message.resize(found);
  message.front() = absl::ascii_tolower(static_cast<unsigned char>(message.front()));
  return syntax_error(source, lines.line_at(offset), message);
}

Kind kind_of(kainjow::mustache::tag_type type) {
  using Type = kainjow::mustache::tag_type;
  switch (type) {
    case Type::text: return Kind::text;
    case Type::variable: return Kind::escaped;
    case Type::unescaped_variable: return Kind::unescaped;
    case Type::section_begin: return Kind::section;
    case Type::section_begin_inverted: return Kind::inverted;
    case Type::section_end: return Kind::end;
    case Type::partial: return Kind::partial;
    case Type::comment:
    case Type::set_delimiter: return Kind::comment;
  }
  return Kind::comment;
}

/// Each blank and each line end is a token of its own, as the library yields them.
// NOLINTNEXTLINE(misc-no-recursion): as deep as the sections are nested, like the library's parser.
void flatten(const Component& parent, const LineIndex& lines, std::vector<Token>& into) {
  for (const Component& child : parent.children) {
    into.push_back({.kind = kind_of(child.tag.type),
                    .text = child.is_text() ? child.text : child.tag.name,
                    .line = lines.line_at(child.position)});
    if (!child.tag.is_section_begin()) continue;
    flatten(child, lines, into);
    into.push_back({.kind = Kind::end});
  }
}

bool ends_line(const Token& token) { return token.kind == Kind::text && token.text.ends_with('\n'); }
bool is_variable(const Token& token) { return token.kind == Kind::escaped || token.kind == Kind::unescaped; }

/// Whether the line has only white space and tags that print nothing, or one partial.
bool is_standalone(std::span<const Token> line) {
  std::size_t tags = 0;
  bool has_partial = false;
  for (const Token& token : line) {
    if (is_variable(token)) return false;
    if (token.kind == Kind::text && token.text.find_first_not_of(" \t\r\n") != std::string::npos) return false;
    tags += token.kind == Kind::text ? 0U : 1U;
    has_partial = has_partial || token.kind == Kind::partial;
  }
  return has_partial ? tags == 1 : tags > 0;
}

void append_line(std::span<const Token> line, std::vector<Token>& into) {
  const bool standalone = is_standalone(line);
  if (!standalone) into.push_back({.kind = Kind::line_start});
  std::string indentation;
  for (const Token& token : line) {
    if (token.kind == Kind::comment) continue;
    if (token.kind == Kind::text && standalone) {
      indentation += token.text;
    } else if (token.kind == Kind::text && into.back().kind == Kind::text) {
      into.back().text += token.text;
    } else {
      into.push_back(token);
      if (standalone && token.kind == Kind::partial) into.back().indentation = indentation;
    }
  }
}

void link_sections(std::vector<Token>& tokens) {
  std::vector<std::size_t> open;
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (tokens[i].kind == Kind::section || tokens[i].kind == Kind::inverted) open.push_back(i);
    if (tokens[i].kind != Kind::end) continue;
    tokens[open.back()].end = i;
    open.pop_back();
  }
}

/// Go's templates have the same braces, and their actions would pass for names that do not exist.
bool is_go_action(const Token& token) {
  if (!is_variable(token)) return false;
  const std::string first = token.text.substr(0, token.text.find_first_of(" \t\r\n"));
  return first != token.text && first.find('.') == std::string::npos &&
         (token.text.find('"') != std::string::npos || first == "range" || first == "if" || first == "with");
}

}  // namespace

Result<std::vector<Token>> tokens_of(const Source& source) {
  const LineIndex lines(source.text);
  kainjow::mustache::context<std::string> no_data;
  kainjow::mustache::context_internal<std::string> state(no_data);
  Component root;
  std::string error;
  const kainjow::mustache::parser<std::string> parser(source.text, state, root, error);
  if (!error.empty()) return parser_error(source, lines, error);

  std::vector<Token> flat;
  flatten(root, lines, flat);
  if (const auto action = std::find_if(flat.begin(), flat.end(), is_go_action); action != flat.end())
    return syntax_error(source, action->line, "{{" + action->text + "}} is Go's syntax, as in consul-template; write Mustache");
  std::vector<Token> tokens;
  for (auto begin = flat.begin(); begin != flat.end();) {
    auto end = std::find_if(begin, flat.end(), ends_line);
    if (end != flat.end()) ++end;
    append_line({begin, end}, tokens);
    begin = end;
  }
  link_sections(tokens);
  return tokens;
}

}  // namespace conclave::discovery::mustache
