#pragma once

#include <CLI/CLI.hpp>
#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "conclave/command_line/settings.hpp"

/// Command-line parsing for all programs. Options are declared with CLI11; parse() adds variables, settings files and one help
/// format, and passes each argument on unchanged. CLI11 2.1 alone splits "[a,b]" in two, drops "++", gives "--name=" the next
/// argument, and reads "010" as 8, "" as 0 and "-1" as a large number.
///
///     CLI::App app("Run jobs on a cluster.", "runner");
///     add_duration(app, "--grace", grace, "Time between SIGTERM and SIGKILL")->group("Jobs")->envname("RUNNER_GRACE");
///     app.footer("Examples:\n  runner --grace 1m");
///     try {
///       parse(app, argc, argv);
///     } catch (const CLI::ParseError& error) {
///       return answer(app, error);
///     }
namespace conclave::command_line {

inline constexpr std::size_t help_columns = 100;

/// Parses the arguments after the program's name into the variables that the options of `app` are bound to, and runs callbacks.
/// A flag wins over the option's environment variables. A positional option that is bound to a list takes all remaining arguments,
/// after "--" whatever they look like; any other list option takes one argument and, once the required positionals are present,
/// those that follow it. Call it once for each `app`. Throws what CLI::App::parse throws.
///
/// A positional list with the name COMMAND, in any case, is a command to run. Its first word ends the options as "--" does, so all
/// further arguments are the command's, as with env(1).
///
/// It also installs the help format: options and verbs under their group(), wrapped at help_columns, with the default_str(), the
/// variables and the choices of each option appended. Indented lines of a description or footer are kept as written.
void parse(CLI::App& app, const std::vector<std::string>& words);
void parse(CLI::App& app, int argc, const char* const* argv);

/// The index of the word that ends the options for parse(): "--", or the first word of a command. The size of `words` if none does.
[[nodiscard]] std::size_t options_end(CLI::App& app, const std::vector<std::string>& words);

/// Gives the value of an environment variable. An empty value counts as unset.
using Environment = std::function<std::optional<std::string>(const std::string& name)>;
[[nodiscard]] std::optional<std::string> process_environment(const std::string& name);

/// Further sources for the top-level options of a program. The first of these that has a value sets an option: the flag; the
/// program's variables; the files, in their order; the CONCLAVE_* variables that all programs share. Those come last so that a
/// variable exported for another program does not override this program's configuration.
///
///     Sources sources{.files = {{"environment-file", FileKind::variables, true}, {"config", FileKind::by_name}},
///                     .known = {.prefix = "LOCKSMITHD_"}};
///     parse(app, words, sources);
///     if (ttl < 2s) return with_place(sources.used, "--presence-ttl: must be at least 2s");
struct Sources {
  struct File {
    std::string flag;  ///< the option that names the file, without dashes; a variable or an earlier file may set it too
    FileKind kind = FileKind::toml;
    bool may_be_missing = false;
  };
  std::vector<File> files{};
  /// With a `prefix`, every option also reads PREFIX_NAME for each of its long names. The options' names and variables are added
  /// to `flags` and `also` for you.
  KnownSettings known{};
  Environment environment = process_environment;
  Settings used{};  ///< set by parse(): the values that did not come from flags, by the option's first long name
};
/// As above. A file that cannot be read, or an invalid value from a file or variable, throws a ParseError that names its origin.
void parse(CLI::App& app, const std::vector<std::string>& words, Sources& sources);

/// Like CLI::Option::envname(), for several variables. The first one that is set wins.
CLI::Option* set_variables(CLI::Option* option, const std::vector<std::string>& names);
[[nodiscard]] std::vector<std::string> variables_of(const CLI::Option& option);

/// Finds the option "-n" or "--name" in the innermost verb or its parents. Null if there is none.
template <class App>
[[nodiscard]] auto option_of(const std::vector<App*>& verbs, const std::string& name) -> decltype(verbs[0]->get_option(name)) {
  for (auto verb = verbs.rbegin(); verb != verbs.rend(); ++verb)
    if (auto* option = (*verb)->get_option_no_throw(name)) return option;
  return nullptr;
}

/// Makes the help list only the option's first long name, and its first and last variable. The others stay valid.
CLI::Option* hide_aliases(CLI::Option* option);

/// Parses "1h30m", "250ms", "01:30:00" (see conclave::parse_duration), or a bare number such as "90", ".5" or "1e3" of `unit`.
[[nodiscard]] Result<std::chrono::milliseconds> parse_duration_in(const std::string& text, std::chrono::milliseconds unit);
/// Adds an option that takes such a duration. The help shows the current `value` as the default unless it is zero or empty.
CLI::Option* add_duration(CLI::App& app, const std::string& names, std::chrono::milliseconds& value, const std::string& help,
                          std::chrono::milliseconds unit = std::chrono::seconds(1));
CLI::Option* add_duration(CLI::App& app, const std::string& names, std::optional<std::chrono::milliseconds>& value,
                          const std::string& help, std::chrono::milliseconds unit = std::chrono::seconds(1));

/// Makes the options with these names ("--key-file", "FILE"), in `app` and all its verbs, reject an empty value. An unset shell
/// variable expands to that, and it must not pass for an option that was not given. Call it before parse().
void refuse_empty(CLI::App& app, const std::vector<std::string>& names);

/// Describes the error in one line, without the program's name.
[[nodiscard]] std::string explain(const CLI::App& app, const CLI::ParseError& error);

/// Prints the requested help or version and returns 0, or prints the error on standard error and returns 2.
[[nodiscard]] int answer(const CLI::App& app, const CLI::ParseError& error);

}  // namespace conclave::command_line
