#include "conclave/command_line/parse.hpp"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <map>
#include <utility>

#include "conclave/base/duration_text.hpp"
#include "conclave/base/parse_number.hpp"
#include "conclave/command_line/complete.hpp"
#include "conclave/command_line/file_extras.hpp"
#include "conclave/command_line/output.hpp"
#include "help.hpp"

namespace conclave::command_line {
namespace {

constexpr int exit_usage = 2;

/// Escapes an argument that CLI11 would change. It is removed before a callback sees the argument.
constexpr char mark = '\x01';

std::string value_with_mark(std::string_view value) {
  const bool changes = value.starts_with('[') || value == "++" || value.starts_with(mark);
  return (changes ? std::string(1, mark) : std::string()).append(value);
}

std::string without_mark(std::string word) {
  if (word.starts_with(mark)) word.erase(0, 1);
  return word;
}

CLI::App* verb_in(CLI::App& app, const std::string& word) {
  for (CLI::App* verb : app.get_subcommands([](CLI::App*) { return true; }))
    if (verb->check_name(word)) return verb;
  return nullptr;
}

/// The number of required positional arguments.
int words_needed(const CLI::App& verb) {
  int needed = 0;
  for (const CLI::Option* option : verb.get_options())
    if (option->get_positional() && option->get_required()) needed += option->get_items_expected_min();
  return needed;
}

/// The number of positional arguments before the verb's command. Nothing if it runs none.
std::optional<int> words_before_command(const CLI::App& verb) {
  int before = 0;
  for (const CLI::Option* option : verb.get_options()) {
    if (!option->get_positional()) continue;
    if (CLI::detail::to_lower(option->get_name(true)) == "command") return before;
    ++before;
  }
  return std::nullopt;
}

struct Flag {
  std::string name;       ///< with its dashes
  std::string separator;  ///< "=" or nothing
  std::string value;
};
/// Returns nothing if the argument is not a flag.
std::optional<Flag> flag_of(const std::string& word) {
  if (word.size() < 2 || word[0] != '-') return std::nullopt;
  if (word[1] != '-') return Flag{word.substr(0, 2), "", word.substr(2)};
  const std::size_t equals = word.find('=');
  if (equals == std::string::npos) return Flag{word, "", ""};
  return Flag{word.substr(0, equals), "=", word.substr(equals + 1)};
}

struct Marked {
  std::vector<std::string> words;
  CLI::App* verb = nullptr;                          ///< the innermost verb
  std::optional<int> before_dashes;                  ///< number of positional arguments before the end of the options, if they end
  std::size_t options_end = 0;                       ///< as options_end()
  std::map<const CLI::Option*, std::string> values;  ///< the flags that were given, each with its last value
  std::string ambiguity;                             ///< why the arguments must be refused; empty if they need not be
};

/// Escapes the arguments, repeats the name of a list option before each of its values, and puts "--" before a command.
Marked with_marks(CLI::App& app, const std::vector<std::string>& words) {
  Marked result;
  std::vector<std::string>& marked = result.words;
  std::vector<CLI::App*> verbs = {&app};
  const CLI::Option* option = nullptr;
  bool value_next = false;  // after an option that takes one
  std::string list;         // "--tag" after "--tag a", if b is a tag as well
  int plain = 0;            // words of the last verb that belong to no option
  auto next = words.begin();
  for (; next != words.end(); ++next) {
    const std::string& word = *next;
    if (std::exchange(value_next, false)) {
      result.values[option] = word;
      marked.push_back(value_with_mark(word));
    } else if (word == "--") {
      break;
    } else if (const auto flag = flag_of(word)) {
      option = option_of(verbs, flag->name);
      result.values[option] = flag->value;
      list = option != nullptr && option->get_allow_extra_args() ? flag->name : std::string();
      // It would print our version, do nothing else and report success.
      if (option != nullptr && option == app.get_version_ptr() && plain > 0) result.ambiguity = "unknown option '" + word + "'";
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
      if (result.ambiguity.empty() && words_before_command(*verbs.back()) && std::find(next, words.end(), "--") == words.end())
        result.ambiguity = "'" + word + "' may be a value or a command; put " + list + " or -- before it";
      marked.push_back(list);
      marked.push_back(value_with_mark(word));
    } else if (plain == words_before_command(*verbs.back())) {
      break;
    } else {
      ++plain;
      list.clear();
      marked.push_back(value_with_mark(word));
    }
  }
  result.verb = verbs.back();
  result.options_end = static_cast<std::size_t>(next - words.begin());
  if (next == words.end()) return result;
  result.before_dashes = plain;
  marked.emplace_back("--");
  for (next += *next == "--" ? 1 : 0; next != words.end(); ++next) marked.push_back(value_with_mark(*next));
  return result;
}

bool is_list(const CLI::Option& option) { return option.get_expected_max() == CLI::detail::expected_max_vector_size; }

/// Normalizes an integer so that CLI11 reads it as decimal or 0x. Returns an error message, or an empty string.
std::string read_number(std::string& text, bool is_signed) {
  std::string digits = CLI::detail::trim_copy(text);
  if (digits.starts_with('+')) digits.erase(0, 1);
  const bool hexadecimal = digits.starts_with("0x") || digits.starts_with("0X");
  const bool fit = hexadecimal ? parse_whole_number<std::uint64_t>(digits.substr(2), 16).has_value()
                   : is_signed ? parse_whole_number<std::int64_t>(digits, 10).has_value()
                               : parse_whole_number<std::uint64_t>(digits, 10).has_value();
  if (!fit) return "invalid value '" + text + "': expected " + (is_signed ? "a" : "a non-negative") + " 64-bit integer";
  const std::size_t sign = digits.starts_with('-') ? 1 : 0;
  if (!hexadecimal) digits.erase(sign, std::min(digits.find_first_not_of('0', sign), digits.size() - 1) - sign);
  text = digits;
  return {};
}

CLI::Validator validator_of(std::function<std::string(std::string&)> work) { return CLI::Validator(std::move(work), ""); }

void prepare(CLI::Option& option) {
  std::string type = option.get_type_name();
  if (type.find('{') != std::string::npos) type.clear();  // names of numbers, as CLI::CheckedTransformer has them
  if (type.starts_with("UINT") || type.starts_with("INT"))
    option.transform(
        validator_of([is_signed = type.starts_with("INT")](std::string& text) { return read_number(text, is_signed); }));
  if (type.starts_with("FLOAT"))
    option.transform(
        validator_of([](std::string& text) { return text.empty() ? "invalid value '': expected a number" : std::string(); }));
  option.transform(validator_of([](std::string& text) { return text = without_mark(std::move(text)), std::string(); }));
  if (option.get_positional() && is_list(option)) {
    // The list never counts as full, so arguments after "--" go to it even if it already has some.
    option.expected(CLI::detail::expected_max_vector_size, CLI::detail::expected_max_vector_size);
    option.multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
  }
  option.allow_extra_args(false);  // with_marks() has repeated the option for each value
}

void prepare(CLI::App& app) {
  app.formatter(help_formatter());
  for (CLI::Option* option : app.get_options()) prepare(*option);
  for (CLI::App* verb : app.get_subcommands([](CLI::App*) { return true; })) prepare(*verb);
}

/// "--" begins the list at the end, such as the words of a command. A single word that may stand before it and does not must not
/// take the first of them. Before a word that is required, "--" only ends the options.
void leave_to_list(CLI::App& verb, int words_before) {
  std::vector<CLI::Option*> single;
  bool has_list = false;
  for (CLI::Option* option : verb.get_options()) {
    if (!option->get_positional()) continue;
    has_list = has_list || is_list(*option);
    if (is_list(*option) || words_before-- > 0) continue;
    if (option->get_required()) return;
    single.push_back(option);
  }
  if (!has_list) return;
  for (CLI::Option* option : single) verb.remove_option(option);
}

/// The innermost verb on the command line.
const CLI::App& verb_of(const CLI::App& app) {
  const CLI::App* verb = &app;
  while (!verb->get_subcommands().empty()) verb = verb->get_subcommands().front();
  return *verb;
}

std::string explain_rest(const CLI::App& app) {
  const std::vector<std::string> rest = app.remaining(true);
  const auto first = std::find_if(rest.begin(), rest.end(), [](const std::string& word) { return word != "--"; });
  const std::string word = first == rest.end() ? "--" : without_mark(*first);
  if (word.starts_with('-')) return "unknown option '" + word + "'";
  return verb_of(app).get_require_subcommand_min() > 0 ? "unknown command '" + word + "'" : "unexpected argument '" + word + "'";
}

/// Rewrites CLI11's "--order: up not in {ascend,descend}" and "-w: Check up value in {json->1,simple->0} OR {1,0} FAILED".
std::string without_jargon(const std::string& text) {
  const std::size_t colon = text.find(": ");
  const std::size_t open = text.find('{');
  const std::size_t close = text.find('}', open);
  if (colon == std::string::npos || close == std::string::npos) return text;
  std::string word = text.substr(colon + 2, open - colon - 2);
  if (word.starts_with("Check ")) word.erase(0, 6);
  for (const char* const joint : {" value in ", " not in "}) {
    if (!word.ends_with(joint)) continue;
    const std::string choices = CLI::detail::join(choices_in(text), ", ");
    return text.substr(0, colon) + ": invalid value '" + word.substr(0, word.size() - std::string(joint).size()) +
           "': expected one of " + choices;
  }
  return text;
}

bool is_shared_variable(const std::string& name, const Sources& sources) {
  return name.starts_with("CONCLAVE_") && sources.known.prefix != "CONCLAVE_";
}

/// Finds the values of options that no flag has set.
class Fallbacks {
 public:
  Fallbacks(CLI::App& app, const Marked& marked, Sources& sources, FileExtras& extras)
      : app_(app), marked_(marked), sources_(sources), extras_(extras) {}

  void read_files() {
    KnownSettings known = known_settings();
    for (const Sources::File& file : sources_.files) {
      const CLI::Option* const option = app_.get_option("--" + file.flag);
      std::erase(known.flags, file.flag);
      std::string path;
      if (const auto given = marked_.values.find(option); given != marked_.values.end())
        path = given->second;
      else if (const auto found = find(*option, true))
        path = found->values.back();
      std::error_code ignored;
      if (path.empty() || (file.may_be_missing && !std::filesystem::exists(path, ignored))) continue;
      auto settings = read_settings(path, file.kind, file.kind == FileKind::toml ? known : with_shared_variables(known), extras_);
      if (!settings) throw CLI::FileError(settings.error().context);
      // An empty value counts as unset, as it does in the environment.
      if (file.kind == FileKind::variables)
        std::erase_if(*settings, [](const auto& setting) { return setting.second.values.back().empty(); });
      files_.push_back(std::move(*settings));
    }
  }

  void apply(CLI::App& verb) {
    for (CLI::Option* option : verb.get_options()) {
      if (marked_.values.contains(option) || option->get_lnames().empty()) continue;
      const auto found = find(*option, &verb == &app_ && is_setting(*option));
      if (!found) continue;
      // CLI11 2.4 would read it as false.
      if (option->get_items_expected_max() == 0 && found->values.back().empty())
        throw CLI::ValidationError(found->place + ": invalid value '': expected true or false");
      for (const std::string& value : found->values) option->add_result(value_with_mark(value));
      sources_.used[option->get_lnames().front()] = *found;
    }
    for (CLI::App* inner : verb.get_subcommands([](CLI::App*) { return true; })) apply(*inner);
  }

 private:
  [[nodiscard]] bool is_setting(const CLI::Option& option) const {
    return &option != app_.get_help_ptr() && &option != app_.get_version_ptr() && !option.get_group().empty();
  }

  [[nodiscard]] KnownSettings known_settings() const {
    KnownSettings known = sources_.known;
    for (const CLI::Option* option : app_.get_options()) {
      if (!is_setting(*option) || option->get_lnames().empty()) continue;
      known.flags.insert(known.flags.end(), option->get_lnames().begin(), option->get_lnames().end());
      for (const std::string& name : variables_of(*option))
        if (!is_shared_variable(name, sources_)) known.also.emplace_back(name, option->get_lnames().front());
    }
    return known;
  }

  /// A file keeps a shared variable under the variable's own name, so that it ranks below the program's settings in every file.
  [[nodiscard]] KnownSettings with_shared_variables(KnownSettings known) const {
    for (const CLI::Option* option : app_.get_options())
      for (const std::string& name : variables_of(*option))
        if (is_shared_variable(name, sources_)) known.also.emplace_back(name, name);
    return known;
  }

  [[nodiscard]] std::optional<Setting> find_variable(const std::vector<std::string>& names, bool shared) const {
    for (const std::string& name : names) {
      if (is_shared_variable(name, sources_) != shared) continue;
      const auto value = sources_.environment(name);
      const bool is_misread = extras_.misread.contains(name) && extras_.misread.at(name) == value;
      if (value && !value->empty() && !is_misread) return Setting{{*value}, name};
      for (const Settings& file : files_)
        if (const auto found = file.find(name); found != file.end()) return found->second;
    }
    return std::nullopt;
  }

  [[nodiscard]] std::optional<Setting> find(const CLI::Option& option, bool is_top_level) const {
    std::vector<std::string> names;
    if (is_top_level && !sources_.known.prefix.empty())
      for (const std::string& name : option.get_lnames()) names.push_back(variable_name(sources_.known.prefix, name));
    for (std::string& name : variables_of(option)) names.push_back(std::move(name));
    if (auto own = find_variable(names, false)) return own;
    for (const Settings& file : files_)
      for (const std::string& name : option.get_lnames())
        if (const auto found = file.find(name); is_top_level && found != file.end()) {
          const std::size_t count = found->second.values.size();
          const bool takes_several = is_list(option) || option.get_multi_option_policy() == CLI::MultiOptionPolicy::TakeAll;
          // An empty array must not pass for an option that was left out.
          if ((count == 0 && !is_list(option)) || (count > 1 && !takes_several))
            throw CLI::ValidationError(found->second.place + ": must have one value");
          if (count != 0) return found->second;
        }
    return find_variable(names, true);
  }

  CLI::App& app_;
  const Marked& marked_;
  Sources& sources_;
  FileExtras& extras_;
  std::vector<Settings> files_;
};

CLI::Option* add_duration_option(CLI::App& app, const std::string& names, const std::function<void(milliseconds)>& set,
                                 const std::string& help, milliseconds unit) {
  const auto read = [set, unit](const std::string& text) { set(*parse_duration_in(text, unit)); };
  const auto check = [unit](std::string& text) {
    const auto span = parse_duration_in(text, unit);
    return span ? std::string() : span.error().context;
  };
  return app.add_option_function<std::string>(names, read, help)->check(validator_of(check))->type_name("DURATION");
}

}  // namespace

void parse(CLI::App& app, const std::vector<std::string>& words, Sources& sources) {
  FileExtras unused;
  parse(app, words, sources, unused);
}

void parse(CLI::App& app, const std::vector<std::string>& words, Sources& sources, FileExtras& extras) {
  // A completion request ends as --version does: with a text and success.
  if (auto lines = completions(app, words)) {
    lines->erase(lines->find_last_not_of('\n') + 1);
    throw CLI::CallForVersion(*lines, 0);
  }
  Marked marked = with_marks(app, words);
  if (!marked.ambiguity.empty()) throw CLI::ValidationError(marked.ambiguity);
  if (marked.before_dashes) leave_to_list(*marked.verb, *marked.before_dashes);
  prepare(app);
  // A broken file must not hide the help.
  const bool wants_text = std::ranges::any_of(marked.values, [](const auto& given) {
    return given.first != nullptr && (given.first->check_lname("help") || given.first->check_lname("version"));
  });
  Fallbacks fallbacks(app, marked, sources, extras);
  if (!wants_text) {
    fallbacks.read_files();
    fallbacks.apply(app);
  }
  std::reverse(marked.words.begin(), marked.words.end());  // CLI11 reads from the back
  try {
    app.parse(std::move(marked.words));
  } catch (const CLI::ParseError& error) {
    if (error.get_exit_code() == 0) throw;
    const std::string what = explain(app, error);
    const std::string with_origin = with_place(sources.used, what);
    if (with_origin == what || dynamic_cast<const CLI::ExtrasError*>(&error) != nullptr) throw;
    throw CLI::ValidationError(with_origin);
  }
}

void parse(CLI::App& app, const std::vector<std::string>& words) {
  Sources sources;
  parse(app, words, sources);
}

void parse(CLI::App& app, int argc, const char* const* argv) {
  parse(app, std::vector<std::string>(argv + std::min(argc, 1), argv + argc));
}

std::size_t options_end(CLI::App& app, const std::vector<std::string>& words) { return with_marks(app, words).options_end; }

std::optional<std::string> process_environment(const std::string& name) {
  const char* const value = std::getenv(name.c_str());
  return value == nullptr || *value == '\0' ? std::nullopt : std::optional<std::string>(value);
}

// CLI11 has room for one name. It finds no variable that is called like a list, and leaves the option to Fallbacks.
CLI::Option* set_variables(CLI::Option* option, const std::vector<std::string>& names) {
  return option->envname(CLI::detail::join(names, " ") + (names.empty() ? "" : " "));
}

std::vector<std::string> variables_of(const CLI::Option& option) {
  return option.get_envname().empty() ? std::vector<std::string>() : CLI::detail::split(option.get_envname(), ' ');
}

Result<milliseconds> parse_duration_in(const std::string& text, milliseconds unit) {
  constexpr double millis_max = 200 * 366 * 86'400'000.0;  // as in parse_duration()
  char* end = nullptr;
  const double millis = std::strtod(text.c_str(), &end) * static_cast<double>(unit.count());
  if (text.empty() || *end != '\0' || !(millis >= 0 && millis <= millis_max)) return parse_duration(text);
  return milliseconds(std::llround(millis));
}

CLI::Option* add_duration(CLI::App& app, const std::string& names, milliseconds& value, const std::string& help,
                          milliseconds unit) {
  CLI::Option* const option = add_duration_option(app, names, [&value](milliseconds span) { value = span; }, help, unit);
  return value == milliseconds(0) ? option : option->default_str(duration_text(value));
}

CLI::Option* add_duration(CLI::App& app, const std::string& names, std::optional<milliseconds>& value, const std::string& help,
                          milliseconds unit) {
  CLI::Option* const option = add_duration_option(app, names, [&value](milliseconds span) { value = span; }, help, unit);
  return value ? option->default_str(duration_text(*value)) : option;
}

void refuse_empty(CLI::App& app, const std::vector<std::string>& names) {
  for (CLI::Option* option : app.get_options()) {
    if (std::none_of(names.begin(), names.end(), [&](const std::string& name) { return option->check_name(name); })) continue;
    option->check(validator_of([](std::string& text) { return std::string(text.empty() ? "the value is empty" : ""); }));
  }
  for (CLI::App* verb : app.get_subcommands([](CLI::App*) { return true; })) refuse_empty(*verb, names);
}

std::string explain(const CLI::App& app, const CLI::ParseError& error) {
  const bool verb_missing = verb_of(app).get_require_subcommand_min() > 0 && !app.remaining(true).empty();
  if (verb_missing || dynamic_cast<const CLI::ExtrasError*>(&error) != nullptr) return explain_rest(app);
  return without_jargon(without_mark(error.what()));
}

int answer(const CLI::App& app, const CLI::ParseError& error) {
  if (dynamic_cast<const CLI::CallForHelp*>(&error) != nullptr) return write_output(app.help()), 0;
  if (error.get_exit_code() == 0) return write_output(std::string(error.what()) + "\n"), 0;
  std::string called = app.get_name();
  for (const CLI::App* verb = &app; !verb->get_subcommands().empty();) {
    verb = verb->get_subcommands().front();
    called += " " + verb->get_name();
  }
  std::cerr << app.get_name() << ": " << explain(app, error) << "; see '" << called << " --help'\n";
  return exit_usage;
}

}  // namespace conclave::command_line
