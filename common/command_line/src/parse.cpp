#include "conclave/command_line/parse.hpp"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <iostream>

#include "conclave/command_line/complete.hpp"
#include "conclave/command_line/output.hpp"
#include "marks.hpp"

namespace conclave::command_line {
namespace {

constexpr int exit_usage = 2;

bool is_list(const CLI::Option& option) { return option.get_expected_max() == CLI::detail::expected_max_vector_size; }

template <class Number>
bool fits(const std::string& digits, int base) {
  Number number{};
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), number, base);
  return error == std::errc() && end == digits.data() + digits.size();
}

/// Makes a whole number one that CLI11 reads as people do; gives what is wrong with it.
std::string read_number(std::string& text, bool is_signed) {
  std::string digits = CLI::detail::trim_copy(text);
  if (digits.starts_with('+')) digits.erase(0, 1);
  const bool hexadecimal = digits.starts_with("0x") || digits.starts_with("0X");
  const bool fit = hexadecimal ? fits<std::uint64_t>(digits.substr(2), 16)
                   : is_signed ? fits<std::int64_t>(digits, 10)
                               : fits<std::uint64_t>(digits, 10);
  if (!fit) return "'" + text + "' is no " + (is_signed ? "whole number" : "whole number from 0 on") + ", or too large";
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
    option.transform(validator_of([](std::string& text) { return text.empty() ? "'' is no number" : std::string(); }));
  option.transform(validator_of([](std::string& text) { return text = without_mark(std::move(text)), std::string(); }));
  if (option.get_positional() && is_list(option)) {
    // It is never full, so that "--" counts for it also when it has words already.
    option.expected(CLI::detail::expected_max_vector_size, CLI::detail::expected_max_vector_size);
    option.multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
  }
  option.allow_extra_args(false);  // with_marks() has seen to them
}

void prepare(CLI::App& app) {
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

/// The verb that was asked for, with those it belongs to: the last one.
const CLI::App& verb_of(const CLI::App& app) {
  const CLI::App* verb = &app;
  while (!verb->get_subcommands().empty()) verb = verb->get_subcommands().front();
  return *verb;
}

std::string explain_rest(const CLI::App& app) {
  const std::vector<std::string> rest = app.remaining(true);
  const auto first = std::find_if(rest.begin(), rest.end(), [](const std::string& word) { return word != "--"; });
  const std::string word = first == rest.end() ? "--" : without_mark(*first);
  const CLI::App& verb = verb_of(app);
  const auto options = verb.get_options();
  const bool runs_command =
      std::any_of(options.begin(), options.end(), [](const CLI::Option* one) { return one->get_positional() && is_list(*one); });
  if (!word.starts_with('-'))
    return verb.get_require_subcommand_min() > 0 ? "there is no verb '" + word + "'" : "'" + word + "' is one word too many";
  return "there is no option '" + word + "'" + (runs_command ? "; if it belongs to a command, -- goes before the command" : "");
}

/// "--order: up not in {ascend,descend}" and "-w: Check up value in {json->1,simple->0} OR {1,0} FAILED", as people would say it.
std::string without_jargon(const std::string& text) {
  const std::size_t colon = text.find(": ");
  const std::size_t open = text.find('{');
  const std::size_t close = text.find('}', open);
  if (colon == std::string::npos || close == std::string::npos) return text;
  std::string word = text.substr(colon + 2, open - colon - 2);
  if (word.starts_with("Check ")) word.erase(0, 6);
  for (const char* const joint : {" value in ", " not in "}) {
    if (!word.ends_with(joint)) continue;
    std::string choices;
    for (const std::string& choice : CLI::detail::split(text.substr(open + 1, close - open - 1), ','))
      choices += (choices.empty() ? "" : ", ") + choice.substr(0, choice.find("->"));
    return text.substr(0, colon) + ": '" + word.substr(0, word.size() - std::string(joint).size()) + "' is none of " + choices;
  }
  return text;
}

}  // namespace

void parse(CLI::App& app, const std::vector<std::string>& words) {
  // A shell that completes is answered as people are who ask for the version: with a text and success.
  if (auto lines = completions(app, words)) {
    lines->erase(lines->find_last_not_of('\n') + 1);
    throw CLI::CallForVersion(*lines, 0);
  }
  Marked marked = with_marks(app, words);
  if (marked.before_dashes) leave_to_list(*marked.verb, *marked.before_dashes);
  prepare(app);
  std::reverse(marked.words.begin(), marked.words.end());  // as CLI11 takes them
  app.parse(std::move(marked.words));
}

void parse(CLI::App& app, int argc, const char* const* argv) {
  parse(app, std::vector<std::string>(argv + std::min(argc, 1), argv + argc));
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
  const std::string text = error.what();
  const std::string unknown_key = "INI was not able to parse ";
  if (text.starts_with(unknown_key)) return "the file has a key '" + text.substr(unknown_key.size()) + "', which is no flag";
  return without_jargon(without_mark(text));
}

int answer(const CLI::App& app, const CLI::ParseError& error) {
  if (dynamic_cast<const CLI::CallForHelp*>(&error) != nullptr) return write_output(app.help()), 0;
  if (error.get_exit_code() == 0) return write_output(std::string(error.what()) + "\n"), 0;
  std::string called = app.get_name();
  for (const CLI::App* verb = &app; !verb->get_subcommands().empty();) {
    verb = verb->get_subcommands().front();
    called += " " + verb->get_name();
  }
  std::cerr << app.get_name() << ": " << explain(app, error) << "; '" << called << " --help' lists what is allowed\n";
  return exit_usage;
}

}  // namespace conclave::command_line
