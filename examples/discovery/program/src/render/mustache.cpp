#include "mustache.hpp"

#include <algorithm>
#include <utility>

#include "mustache_tokens.hpp"

namespace conclave::discovery::mustache {
namespace {

constexpr std::size_t partial_depth_max = 100;
constexpr std::size_t partials_max = 1000;

template <typename T>
const T* shared_in(const Value& value) {
  const auto* const found = std::get_if<std::shared_ptr<const T>>(&value.content);
  return found != nullptr ? found->get() : nullptr;
}

bool is_true(const Value& value) {
  if (const auto* const boolean = std::get_if<bool>(&value.content)) return *boolean;
  if (const auto* const string = std::get_if<std::string>(&value.content)) return !string->empty();
  if (const auto* const elements = shared_in<List>(value)) return !elements->empty();
  return !std::holds_alternative<std::monostate>(value.content);
}

/// Looks up the start of `name` in `value`. If that succeeds, `name` keeps what remains.
const Value* step_into(const Value& value, std::string_view& name) {
  if (const auto* const entries = shared_in<Table>(value)) {
    const auto found = entries->find(name);
    if (found == entries->end()) return nullptr;
    name = {};
    return &found->second;
  }
  const auto* const fields = shared_in<Record>(value);
  if (fields == nullptr) return nullptr;
  const std::string_view first = name.substr(0, name.find('.'));
  for (const auto& [field, content] : *fields) {
    if (field != first) continue;
    name.remove_prefix(std::min(name.size(), first.size() + 1));
    return &content;
  }
  return nullptr;
}

}  // namespace

Value text(std::string content) { return {std::move(content)}; }
Value flag(bool content) { return {content}; }
Value list(List content) { return {std::make_shared<const List>(std::move(content))}; }
Value record(Record content) { return {std::make_shared<const Record>(std::move(content))}; }
Value table(Table content) { return {std::make_shared<const Table>(std::move(content))}; }

struct Template::Parsed {
  std::vector<std::string> file_names;                         ///< the template itself comes first
  std::vector<std::vector<Token>> files;                       ///< in the same order
  std::map<std::string, std::optional<std::size_t>> partials;  ///< the index of each that exists
  std::set<std::string> names, inverted;
};

/// The state of one call of render().
class Template::Run {
 public:
  Run(const Parsed& parsed, const Value& data, Escape escape) : parsed_(parsed), escape_(escape), frames_{{.value = &data}} {}

  [[nodiscard]] Result<Rendered> finish() {
    run(0, parsed_.files[0].size());
    if (!error_.empty()) return fail(Errc::invalid_argument, error_);
    return std::move(result_);
  }

 private:
  struct Frame {
    const Value* value = nullptr;
    bool in_list = false, first = false, last = false;
  };
  struct Found {
    const Value* value = nullptr;
    bool plausible = false;  ///< the name starts with a field that exists, or could be an entry of a table
  };

  [[nodiscard]] Found find(std::string_view name) const {
    if (name == ".") return {frames_.back().value, true};
    bool plausible = false;
    for (std::size_t i = frames_.size(); i-- > 0;) {
      const Frame& frame = frames_[i];
      std::string_view rest = name;
      const Value* value = step_into(*frame.value, rest);
      if (value == nullptr && frame.in_list && (name == "first" || name == "last"))
        return {(name == "first" ? frame.first : frame.last) ? &yes_ : &no_, true};
      plausible = plausible || shared_in<Table>(*frame.value) != nullptr;
      // A string has no fields, so it does not hide an outer name: {{key.port}} works inside {{#keys}}.
      if (value == nullptr || (!rest.empty() && std::holds_alternative<std::string>(value->content))) continue;
      while (value != nullptr && !rest.empty()) value = step_into(*value, rest);
      return {value, true};
    }
    return {nullptr, plausible};
  }

  [[nodiscard]] std::string place_of(const Token& token) const {
    return parsed_.file_names[file_] + ":" + std::to_string(token.line) + ": ";
  }

  void note_missing(const Token& token, const char* cause) {
    if (noted_.insert(&token).second) result_.missing.push_back(place_of(token) + "'" + token.text + "' " + cause);
  }

  void print(const Token& token) {
    const Value* const value = find(token.text).value;
    if (value == nullptr) {
      if (!parsed_.inverted.contains(token.text)) note_missing(token, "is not defined");
    } else if (const auto* const string = std::get_if<std::string>(&value->content)) {
      if (token.kind == Token::Kind::escaped) return escape_(result_.text, *string);
      result_.text += *string;
    } else if (const auto* const boolean = std::get_if<bool>(&value->content)) {
      result_.text += *boolean ? "true" : "false";
    } else if (!std::holds_alternative<std::monostate>(value->content)) {
      note_missing(token, "has several values and cannot be printed; use a section");
    }
  }

  // NOLINTBEGIN(misc-no-recursion): bounded by the nesting of sections and by partial_depth_max.
  void run_with(const Frame& frame, std::size_t begin, std::size_t end) {
    frames_.push_back(frame);
    run(begin, end);
    frames_.pop_back();
  }

  void run_section(const Token& token, std::size_t begin) {
    const Found found = find(token.text);
    if (!found.plausible) note_missing(token, "is not defined");
    const bool holds = found.value != nullptr && is_true(*found.value);
    if (token.kind == Token::Kind::inverted && !holds) run(begin, token.end);
    if (token.kind == Token::Kind::inverted || !holds) return;
    const auto* const elements = shared_in<List>(*found.value);
    if (elements == nullptr) return run_with({.value = found.value}, begin, token.end);
    for (std::size_t i = 0; i < elements->size(); ++i)
      run_with({.value = &(*elements)[i], .in_list = true, .first = i == 0, .last = i + 1 == elements->size()}, begin, token.end);
  }

  void run_partial(const Token& token) {
    const std::optional<std::size_t> partial = parsed_.partials.at(token.text);
    if (!partial) return note_missing(token, "is not a file beside the template");
    if (depth_ == partial_depth_max) {
      error_ = place_of(token) + "invalid template: the partial '" + token.text + "' includes itself without end";
      return;
    }
    std::string indentation = std::exchange(indentation_, token.indentation ? indentation_ + *token.indentation : std::string());
    const std::size_t file = std::exchange(file_, *partial);
    ++depth_;
    run(0, parsed_.files[file_].size());
    --depth_;
    file_ = file;
    indentation_ = std::move(indentation);
  }

  void run(std::size_t begin, std::size_t end) {
    for (std::size_t i = begin; i < end && error_.empty(); ++i) {
      const Token& token = parsed_.files[file_][i];
      switch (token.kind) {
        case Token::Kind::text: result_.text += token.text; break;
        case Token::Kind::line_start: result_.text += indentation_; break;
        case Token::Kind::escaped:
        case Token::Kind::unescaped: print(token); break;
        case Token::Kind::section:
        case Token::Kind::inverted:
          run_section(token, i + 1);
          i = token.end;
          break;
        case Token::Kind::partial: run_partial(token); break;
        case Token::Kind::end:
        case Token::Kind::comment: break;
      }
    }
  }
  // NOLINTEND(misc-no-recursion)

  const Parsed& parsed_;
  Escape escape_;
  Value yes_ = flag(true), no_ = flag(false);
  std::vector<Frame> frames_;
  std::size_t file_ = 0, depth_ = 0;
  std::string indentation_, error_;
  std::set<const Token*> noted_;
  Rendered result_;
};

Result<Template> Template::parse(const Source& source, const PartialLoader& load) {
  auto parsed = std::make_shared<Parsed>();
  std::vector<Source> sources{source};
  for (std::size_t i = 0; i < sources.size(); ++i) {
    if (i > partials_max) return fail(Errc::invalid_argument, source.name + ": invalid template: too many partials");
    auto tokens = tokens_of(sources[i]);
    if (!tokens) return fail(tokens.error());
    for (const Token& token : *tokens) {
      using TagKind = Token::Kind;
      if (token.kind == TagKind::inverted) parsed->inverted.insert(token.text);
      if (token.kind == TagKind::escaped || token.kind == TagKind::unescaped || token.kind == TagKind::section ||
          token.kind == TagKind::inverted)
        parsed->names.insert(token.text);
      if (token.kind != TagKind::partial || !parsed->partials.emplace(token.text, std::nullopt).second || !load) continue;
      auto loaded = load(token.text);
      if (!loaded) return fail(loaded.error());
      if (!loaded->has_value()) continue;
      parsed->partials[token.text] = sources.size();
      sources.push_back(std::move(**loaded));
    }
    parsed->file_names.push_back(sources[i].name);
    parsed->files.push_back(std::move(*tokens));
  }
  Template result;
  result.parsed_ = std::move(parsed);
  return result;
}

Result<Rendered> Template::render(const Value& data, Escape escape) const { return Run(*parsed_, data, escape).finish(); }
const std::set<std::string>& Template::names() const { return parsed_->names; }
bool Template::has_inverted_section(const std::string& name) const { return parsed_->inverted.contains(name); }

}  // namespace conclave::discovery::mustache
