#include "marks.hpp"

#include <utility>

namespace conclave::command_line {
namespace {

constexpr char mark = '\x01';

CLI::App* verb_in(CLI::App& app, const std::string& word) {
  for (CLI::App* verb : app.get_subcommands([](CLI::App*) { return true; }))
    if (verb->check_name(word)) return verb;
  return nullptr;
}

/// The option that is called that, "-n" or "--name", for the last of these verbs or one that it belongs to; null: there is none.
const CLI::Option* option_of(const std::vector<CLI::App*>& verbs, const std::string& name) {
  for (auto verb = verbs.rbegin(); verb != verbs.rend(); ++verb)
    if (const CLI::Option* option = (*verb)->get_option_no_throw(name)) return option;
  return nullptr;
}

/// How many words there must be that belong to no option.
int words_needed(const CLI::App& verb) {
  int needed = 0;
  for (const CLI::Option* option : verb.get_options())
    if (option->get_positional() && option->get_required()) needed += option->get_items_expected_min();
  return needed;
}

struct Flag {
  std::string name;       ///< with its dashes
  std::string separator;  ///< "=" or nothing
  std::string value;
};
/// Nothing if the word is none.
std::optional<Flag> flag_of(const std::string& word) {
  if (word.size() < 2 || word[0] != '-') return std::nullopt;
  if (word[1] != '-') return Flag{word.substr(0, 2), "", word.substr(2)};
  const std::size_t equals = word.find('=');
  if (equals == std::string::npos) return Flag{word, "", ""};
  return Flag{word.substr(0, equals), "=", word.substr(equals + 1)};
}

}  // namespace

Marked with_marks(CLI::App& app, const std::vector<std::string>& words) {
  std::vector<std::string> marked;
  std::vector<CLI::App*> verbs = {&app};
  std::optional<int> before_dashes;
  bool only_values = false;  // after "--"
  bool value_next = false;   // after an option that takes one
  std::string list;          // "--tag" after "--tag a", if b is a tag as well
  int plain = 0;             // words of the last verb that belong to no option
  for (const std::string& word : words) {
    if (std::exchange(value_next, false) || only_values) {
      marked.push_back(value_with_mark(word));
    } else if (word == "--") {
      only_values = true;
      before_dashes = plain;
      marked.push_back(word);
    } else if (const auto flag = flag_of(word)) {
      const CLI::Option* option = option_of(verbs, flag->name);
      list = option != nullptr && option->get_allow_extra_args() ? flag->name : std::string();
      if (option == nullptr || option->get_items_expected_max() == 0) {
        marked.push_back(value_with_mark(word));
        continue;
      }
      value_next = flag->separator.empty() && flag->value.empty();
      // An option without a value after its "=" would take the next word.
      const bool empty = flag->value.empty() && !flag->separator.empty();
      marked.push_back(flag->name + flag->separator + (empty ? std::string(1, mark) : value_with_mark(flag->value)));
    } else if (CLI::App* verb = verb_in(*verbs.back(), word)) {
      verbs.push_back(verb);
      plain = 0;
      list.clear();
      marked.push_back(word);
    } else if (!list.empty() && plain >= words_needed(*verbs.back())) {
      marked.push_back(list);
      marked.push_back(value_with_mark(word));
    } else {
      ++plain;
      list.clear();
      marked.push_back(value_with_mark(word));
    }
  }
  return {std::move(marked), verbs.back(), before_dashes};
}

std::string value_with_mark(std::string_view value) {
  const bool changes = value.starts_with('[') || value == "++" || value.starts_with(mark);
  return (changes ? std::string(1, mark) : std::string()).append(value);
}

std::string without_mark(std::string word) {
  if (word.starts_with(mark)) word.erase(0, 1);
  return word;
}

}  // namespace conclave::command_line
