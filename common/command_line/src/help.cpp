#include "help.hpp"

#include <algorithm>
#include <sstream>

#include "conclave/command_line/parse.hpp"

namespace conclave::command_line {
namespace {

constexpr std::size_t description_column_max = 32;
/// CLI11 options have no room for our own attributes, so a validator that accepts everything carries this one.
constexpr const char* aliases_hidden = "ALIASES_HIDDEN";

/// Breaks `text` at spaces. The first line continues `line`; the others are indented by `indent`.
std::string wrapped(std::string line, const std::string& text, std::size_t indent) {
  std::string out;
  std::istringstream words(text);
  bool has_word = false;
  for (std::string word; words >> word; has_word = true) {
    if (has_word && line.size() + 1 + word.size() > help_columns)
      out += std::exchange(line, std::string(indent, ' ')) + "\n";
    else if (has_word)
      line += ' ';
    line += word;
  }
  return out + CLI::detail::rtrim(line) + "\n";
}

std::string paragraphs(const std::string& text) {
  std::string out;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) out += line.starts_with(' ') ? line + "\n" : wrapped("", line, 0);
  return out;
}

/// The option's type name without the descriptions that CLI11 appends for its validators. It may have a colon of its own.
std::string declared_type(const CLI::Option& option) {
  std::string type = option.get_type_name();
  auto& validators = const_cast<CLI::Option&>(option);  // CLI11 has no const accessor
  try {
    for (int i = 0;; ++i)
      if (const std::string text = validators.get_validator(i)->get_description(); !text.empty())
        type.resize(type.size() - text.size() - 1);
  } catch (const CLI::OptionNotFound&) {  // nor does it tell their number
    return type;
  }
}

struct Row {
  std::string group, name, description;
};

Row row_of(const CLI::Option& option) {
  std::string type = declared_type(option);
  const std::string checks = option.get_type_name().substr(type.size());
  const std::vector<std::string> choices = choices_in(checks);
  if (!choices.empty() && (type == "TEXT" || type == "ENUM" || type == "INT"))
    type = CLI::detail::join(choices, "|");
  else if (type == "INT" || type == "UINT" || type == "FLOAT")
    type = "NUMBER";
  else if (type == "TEXT" && (checks.starts_with(":FILE") || checks.starts_with(":DIR")))
    type = checks.starts_with(":FILE") ? "FILE" : "DIR";

  Row row{option.get_positional() ? "Arguments" : option.get_group(), {}, option.get_description()};
  const bool hides_aliases = checks.find(aliases_hidden) != std::string::npos;
  std::vector<std::string> names;
  for (const std::string& name : option.get_snames()) names.push_back("-" + name);
  for (const std::string& name : option.get_lnames())
    if (name == option.get_lnames().front() || !hides_aliases) names.push_back("--" + name);
  const bool has_value = option.get_type_size() != 0 && option.get_items_expected_max() != 0;
  row.name = option.get_positional() ? option.get_name(true) : CLI::detail::join(names, ",");
  if (has_value && !option.get_positional()) row.name += " " + (option.get_option_text().empty() ? type : option.get_option_text());

  std::vector<std::string> notes;
  const auto is_said = [&](const std::string& word) {
    return CLI::detail::to_lower(row.description).find(word) != std::string::npos;
  };
  if (option.get_required() && !option.get_positional() && !is_said("required")) notes.emplace_back("required");
  if (row.name.find('|') == std::string::npos && !std::ranges::all_of(choices, is_said))
    notes.push_back("one of: " + CLI::detail::join(choices, ", "));
  // For an option whose value may be left out, default_str() is the value that the bare flag stands for.
  const std::string value = option.get_default_str();
  if (has_value && option.get_expected_min() > 0 && !value.empty() && value != "[]" && value != "{}" && !is_said("default"))
    notes.push_back("default: " + value);
  std::vector<std::string> variables = variables_of(option);
  if (hides_aliases && variables.size() > 2) variables.erase(variables.begin() + 1, variables.end() - 1);
  if (!variables.empty()) notes.push_back("env: " + CLI::detail::join(variables, ", "));
  if (!notes.empty()) row.description += " (" + CLI::detail::join(notes, "; ") + ")";
  return row;
}

Row row_of(const CLI::App& verb) {
  // CLI11 lets a verb inherit its parent's group, which is no heading for the parent's own help.
  const bool inherited = verb.get_group() == verb.get_parent()->get_group();
  const std::string description = verb.get_description();
  return {inherited ? "Subcommands" : verb.get_group(), verb.get_display_name(true), description.substr(0, description.find('\n'))};
}

/// The rows under their headings, in the order in which the groups first appear, with the descriptions in one column.
std::string sections(const std::vector<Row>& rows) {
  std::size_t column = 0;
  std::vector<std::string> groups;
  for (const Row& row : rows) {
    if (row.name.size() + 4 <= description_column_max) column = std::max(column, row.name.size() + 4);
    if (std::ranges::find(groups, row.group) == groups.end()) groups.push_back(row.group);
  }
  std::string out;
  for (const std::string& group : groups) {
    out += "\n" + group + ":\n";
    for (const Row& row : rows) {
      if (row.group != group) continue;
      std::string line = "  " + row.name;
      if (line.size() + 2 > column) out += std::exchange(line, {}) + "\n";
      line.resize(column, ' ');
      out += wrapped(line, row.description, column);
    }
  }
  return out;
}

class HelpFormatter final : public CLI::FormatterBase {
 public:
  std::string make_help(const CLI::App* app, std::string name, CLI::AppFormatMode) const override {
    std::string usage = name + " [OPTIONS]";
    std::vector<Row> verbs, arguments, options;
    for (const CLI::App* verb : app->get_subcommands({}))
      if (!verb->get_group().empty()) verbs.push_back(row_of(*verb));
    for (const CLI::Option* option : app->get_options()) {
      if (option->get_group().empty()) continue;
      (option->get_positional() ? arguments : options).push_back(row_of(*option));
      if (!option->get_positional()) continue;
      const std::string word = option->get_name(true) + (option->get_expected_max() > 1 ? "..." : "");
      usage += option->get_required() ? " " + word : " [" + word + "]";
    }
    if (!verbs.empty()) usage += app->get_require_subcommand_min() > 0 ? " SUBCOMMAND" : " [SUBCOMMAND]";
    // --help and --version come after the options that a reader looks for.
    std::ranges::stable_partition(options, [](const Row& row) { return !row.name.ends_with("--help") && row.name != "--version"; });
    options.insert(options.begin(), arguments.begin(), arguments.end());

    std::string out = app->get_description().empty() ? "" : paragraphs(app->get_description()) + "\n";
    out += wrapped("Usage: ", usage, 9) + sections(verbs) + sections(options);
    const CLI::App* const parent = app->get_parent();
    const bool has_footer = !app->get_footer().empty() && (parent == nullptr || app->get_footer() != parent->get_footer());
    if (has_footer) out += "\n" + paragraphs(app->get_footer());
    if (parent != nullptr) out += "\nRun '" + name.substr(0, name.find(' ')) + " --help' for the global options.\n";
    return out;
  }
};

}  // namespace

std::shared_ptr<CLI::FormatterBase> help_formatter() { return std::make_shared<HelpFormatter>(); }

CLI::Option* hide_aliases(CLI::Option* option) { return option->check(CLI::Validator(aliases_hidden)); }

std::vector<std::string> choices_in(const std::string& text) {
  const std::size_t open = text.find('{');
  const std::size_t close = text.find('}', open);
  if (close == std::string::npos) return {};
  std::vector<std::string> choices = CLI::detail::split(text.substr(open + 1, close - open - 1), ',');
  for (std::string& choice : choices) choice = choice.substr(0, choice.find("->"));
  return choices;
}

}  // namespace conclave::command_line
