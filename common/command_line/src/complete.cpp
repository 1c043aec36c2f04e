#include "conclave/command_line/complete.hpp"

#include <algorithm>
#include <utility>

#include "conclave/command_line/output.hpp"
#include "conclave/command_line/parse.hpp"
#include "help.hpp"

namespace conclave::command_line {
namespace {

/// The position of the argument that is being completed.
struct Place {
  std::vector<CLI::App*> verbs;
  CLI::Option* value_of = nullptr;  ///< the flag before it, if that takes a value
  std::size_t positionals = 0;      ///< the number seen so far
};

void set(CLI::Option& option, const std::string& value) {
  try {
    option.clear();
    option.add_result(value);
    option.run_callback();
  } catch (const CLI::Error&) {
    return;  // the error is reported when the command is run
  }
}

void set_from_environment(CLI::App& app) {
  for (CLI::Option* option : app.get_options()) {
    const std::vector<std::string> names = variables_of(*option);
    const auto name = std::ranges::find_if(names, [](const std::string& one) { return process_environment(one).has_value(); });
    if (name != names.end()) set(*option, *process_environment(*name));
  }
}

/// Advances over one complete argument.
void step(Place& place, const std::string& word) {
  if (CLI::Option* flag = std::exchange(place.value_of, nullptr)) return set(*flag, word);
  if (word.size() > 1 && word.front() == '-') {
    const std::size_t equals = word.find('=');
    CLI::Option* const flag = option_of(place.verbs, word.substr(0, equals));
    if (flag == nullptr || flag->get_items_expected_max() == 0) return;
    equals == std::string::npos ? static_cast<void>(place.value_of = flag) : set(*flag, word.substr(equals + 1));
  } else {
    for (CLI::App* verb : place.verbs.back()->get_subcommands([](CLI::App*) { return true; }))
      if (verb->check_name(word)) return place.verbs.push_back(verb);
    ++place.positionals;
  }
}

/// The candidates, one per line, as the scripts in completions/ read them.
struct Offers {
  std::string begun;
  std::string lines;

  void add(const std::string& word, const std::string& meaning = {}) {
    if (word.starts_with(begun)) lines += word + (meaning.empty() ? "" : "\t" + meaning.substr(0, meaning.find('\n'))) + "\n";
  }
};

void offer_values(Offers& offers, const Place& place, const CLI::Option& option, const KnownValues& values) {
  for (const std::string& choice : choices_in(option.get_type_name())) offers.add(choice);
  if (!values) return;
  std::string verbs;
  for (std::size_t i = 1; i < place.verbs.size(); ++i) verbs += (i == 1 ? "" : " ") + place.verbs[i]->get_name();
  const std::string name = option.get_positional() ? option.get_name(true) : "--" + option.get_lnames().front();
  for (const std::string& value : values(verbs, name, offers.begun)) offers.add(value);
}

void offer_flags(Offers& offers, const Place& place) {
  for (const CLI::App* verb : place.verbs)
    for (const CLI::Option* option : verb->get_options())
      if (!option->get_lnames().empty() && !option->get_group().empty())
        offers.add("--" + option->get_lnames().front(), option->get_description());
}

void offer_words(Offers& offers, const Place& place, const KnownValues& values) {
  for (const CLI::App* verb : place.verbs.back()->get_subcommands([](CLI::App*) { return true; }))
    offers.add(verb->get_name(), verb->get_description());
  std::size_t left = place.positionals;
  for (const CLI::Option* option : place.verbs.back()->get_options()) {
    if (!option->get_positional() || (left > 0 && left-- > 0)) continue;
    return offer_values(offers, place, *option, values);
  }
}

}  // namespace

std::optional<std::string> completions(CLI::App& app, const std::vector<std::string>& words, const KnownValues& values) {
  if (words.empty() || words.front() != "__complete") return std::nullopt;
  Offers offers{words.size() > 1 ? words.back() : "", {}};
  Place place{{&app}};
  set_from_environment(app);
  const std::vector<std::string> typed(words.begin() + 1, std::max(words.begin() + 1, words.end() - 1));
  if (options_end(app, typed) < typed.size()) return offers.lines;
  for (const std::string& word : typed) step(place, word);
  if (place.value_of != nullptr) {
    offer_values(offers, place, *place.value_of, values);
  } else if (offers.begun.starts_with('-')) {
    offer_flags(offers, place);
  } else {
    offer_words(offers, place, values);
  }
  return offers.lines;
}

bool complete(CLI::App& app, const std::vector<std::string>& words, const KnownValues& values) {
  const auto lines = completions(app, words, values);
  if (lines) write_output(*lines);
  return lines.has_value();
}

}  // namespace conclave::command_line
