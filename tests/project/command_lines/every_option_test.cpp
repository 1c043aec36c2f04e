#include <memory>
#include <sstream>

#include "conclave/command_line/parse.hpp"
#include "conclave/command_line/text.hpp"
#include "conclave/test/catch.hpp"
#include "ctl/src/command_line.hpp"
#include "examples/discovery/program/src/command_line.hpp"
#include "examples/locksmith/ctl/src/command_line.hpp"
#include "examples/locksmith/daemon/src/command_line.hpp"
#include "examples/locksmith/fleetlock/src/command_line.hpp"
#include "examples/scheduler/program/src/command_line.hpp"
#include "server/backup/restore/src/flags.hpp"
#include "server/options/src/command_line.hpp"
#include "tests/bench/load/src/options.hpp"

/// Goes through all options of all our programs, also those that are added later, and gives each the words that get lost most
/// easily.
namespace {

using Words = std::vector<std::string>;

const Words difficult = {"[a,b]", "[ -f x ]", "[]",     "++",   "--",  "",      "%%", "{}",
                         "a=b",   "-x",       "--help", "\x01", " x ", "\"q\"", "'q'"};

/// The verbs that lead to a command line, such as {"queue", "push"}.
using Path = Words;

CLI::App& verb_at(CLI::App& app, const Path& path) {
  CLI::App* verb = &app;
  for (const std::string& name : path) verb = verb->get_subcommand(name);
  return *verb;
}

void collect(const CLI::App& app, const Path& here, std::vector<Path>& paths) {
  const auto verbs = app.get_subcommands([](const CLI::App*) { return true; });
  if (verbs.empty()) paths.push_back(here);
  for (const CLI::App* verb : verbs) {
    Path there = here;
    there.push_back(verb->get_name());
    collect(*verb, there, paths);
  }
}

/// A command line in which the option with this number has these values, and others only what they must have.
Words line_for(CLI::App& app, const Path& path, std::size_t number, const Words& values, const std::string& filler) {
  CLI::App& verb = verb_at(app, path);
  Words words = path;
  Words positionals;
  const auto options = verb.get_options();
  for (std::size_t i = 0; i < options.size(); ++i) {
    const CLI::Option& option = *options[i];
    const bool before = option.get_positional() && i < number && options[number]->get_positional();
    const bool is_needed = option.get_required() || options[number]->get_needs().contains(options[i]);
    if (i != number && !is_needed && !before) continue;
    const Words given = i == number ? values : Words{filler};
    if (option.get_positional()) {
      positionals.insert(positionals.end(), given.begin(), given.end());
      continue;
    }
    for (const std::string& value : given) words.push_back("--" + option.get_lnames().front() + "=" + value);
  }
  words.push_back("--");
  words.insert(words.end(), positionals.begin(), positionals.end());
  return words;
}

bool is_repeatable(const CLI::Option& option) {
  return option.get_multi_option_policy() == CLI::MultiOptionPolicy::TakeAll ||
         option.get_expected_max() == CLI::detail::expected_max_vector_size;
}

/// Gives how many values arrived; the others must have been refused.
template <class Make>
std::size_t check_program(Make make, const std::string& filler = "1") {
  std::size_t arrived = 0;
  std::vector<Path> paths;
  collect(make()->app, {}, paths);
  for (const Path& path : paths) {
    const std::size_t count = verb_at(make()->app, path).get_options().size();
    for (std::size_t number = 0; number < count; ++number) {
      for (const std::string& value : difficult) {
        const auto line = make();
        const CLI::Option& option = *verb_at(line->app, path).get_options()[number];
        if (option.get_items_expected_max() == 0) break;
        if (option.get_delimiter() != '\0') break;  // a list in one word
        const Words values = is_repeatable(option) ? Words{value, "between", value} : Words{value};
        const Words words = line_for(line->app, path, number, values, filler);
        CAPTURE(line->app.get_name(), words, option.get_name());
        try {
          conclave::command_line::parse(line->app, words);
        } catch (const CLI::ValidationError&) {
          continue;
        } catch (const CLI::ConversionError&) {
          continue;
        } catch (const CLI::FileError&) {
          continue;
        }
        CHECK(option.results() == values);
        ++arrived;
      }
    }
  }
  return arrived;
}

/// Checks the help of `verb` and of all verbs below it.
void check_help(const CLI::App& verb, const std::string& parents) {
  const std::string help = verb.help(parents);
  CAPTURE(parents, verb.get_name());
  CHECK_FALSE(verb.get_description().empty());
  for (const CLI::Option* option : verb.get_options()) {
    CAPTURE(option->get_name(true));
    CHECK((option->get_group().empty() || !option->get_description().empty()));  // an option without a group is hidden
  }
  std::istringstream lines(help);
  for (std::string line; std::getline(lines, line);) {
    CAPTURE(line);
    CHECK(conclave::terminal::width_of(line) <= conclave::command_line::help_columns);
    CHECK(line.find("ENUM") == std::string::npos);
  }
  for (const CLI::App* inner : verb.get_subcommands({}))
    if (!inner->get_group().empty()) check_help(*inner, (parents.empty() ? "" : parents + " ") + verb.get_name());
}

template <class Line, class... Given>
void check_help_of(Given... given) {
  Line line(given...);
  CHECK_THROWS_AS(conclave::command_line::parse(line.app, Words{"--help"}), CLI::CallForHelp);
  check_help(line.app, "");
}

template <class Line, class... Given>
auto maker(Given... given) {
  return [=] { return std::make_unique<Line>(given...); };
}

struct BenchLine {
  CLI::App app{"Measure a cluster.", "conclave-bench"};
  conclave::bench::Options options;
  BenchLine() { add_options(app, options); }
};

}  // namespace

TEST_CASE("every option of every program gets its words as they were given, or refuses them") {
  using namespace conclave;
  CHECK(check_program(maker<ctl::CommandLine>()) > 500);
  CHECK(check_program(maker<options::CommandLine>(std::string("9.9"))) > 100);
  CHECK(check_program(maker<scheduler::CommandLine>()) > 100);
  CHECK(check_program(maker<discovery::CommandLine>()) > 100);
  CHECK(check_program(maker<locksmith::daemon::CommandLine>()) > 100);
  CHECK(check_program([] { return std::make_unique<locksmith::ctl::CommandLine>(locksmith::ctl::Ports{}); }) > 100);
  CHECK(check_program(maker<locksmith::fleetlock::CommandLine>()) > 50);
  CHECK(check_program(maker<restore::CommandLine>()) > 100);
  CHECK(check_program(maker<BenchLine>(), "put") > 10);
}

TEST_CASE("every option and verb has a description, and every help line fits 100 columns") {
  using namespace conclave;
  check_help_of<ctl::CommandLine>();
  check_help_of<options::CommandLine>(std::string("9.9"));
  check_help_of<restore::CommandLine>();
  check_help_of<scheduler::CommandLine>();
  check_help_of<discovery::CommandLine>();
  check_help_of<locksmith::daemon::CommandLine>();
  check_help_of<locksmith::ctl::CommandLine>(locksmith::ctl::Ports{});
  check_help_of<locksmith::fleetlock::CommandLine>();
  check_help_of<BenchLine>();
}
