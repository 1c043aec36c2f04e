#include "conclave/command_line/parse.hpp"

#include <cstdint>
#include <fstream>
#include <optional>

#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"

namespace command_line = conclave::command_line;
using Words = std::vector<std::string>;

namespace {

/// A program with one option of each kind.
struct Sample {
  CLI::App app{"", "sample"};
  std::string note = "none", name, endpoints;
  std::optional<std::string> value;
  Words tags, command;
  std::uint64_t lease = 7;
  std::int64_t delta = 0;
  std::vector<std::uint64_t> ids;
  bool show = false;
  std::string order;
  int format = 0;

  Sample() {
    app.require_subcommand(1);
    app.fallthrough();
    app.set_version_flag("--version", "sample 1");
    app.add_option("--endpoints", endpoints);
    CLI::App* lock = app.add_subcommand("lock");
    lock->add_option("NAME", name)->required();
    lock->add_option("-n,--note", note);
    lock->add_option("--tag", tags)->expected(1)->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
    lock->add_option("--lease", lease);
    lock->add_flag("--show", show);
    lock->add_option("COMMAND", command);
    lock->add_option("--order", order)->check(CLI::IsMember({"up", "down"}));
    lock->add_option("--format", format)
        ->transform(CLI::CheckedTransformer(std::map<std::string, int>{{"simple", 0}, {"json", 1}}));
    CLI::App* put = app.add_subcommand("put");
    put->add_option("KEY", name)->required();
    put->add_option("VALUE", value);
    put->add_option("--if-value", note);
    CLI::App* lease_verbs = app.add_subcommand("lease");
    lease_verbs->require_subcommand(1);
    lease_verbs->add_subcommand("renew")->add_option("ID", ids)->required();
    lease_verbs->add_subcommand("add")->add_option("DELTA", delta)->required();
  }
  void parse(const Words& words) { command_line::parse(app, words); }
  /// What is said of words that are refused, or "" if they are not.
  std::string refusal(const Words& words) {
    try {
      parse(words);
    } catch (const CLI::ParseError& error) {
      return command_line::explain(app, error);
    }
    return {};
  }
};

}  // namespace

TEST_CASE("the words of a command arrive as they were given") {
  const Words command = {"touch", "[a,b]", "[ -f x ]", "[]", "++", "", "%%", "{}", "--", "--show", "--note=", "-x", "\x01[", "put"};
  Words words = {"lock", "n", "--show", "--"};
  words.insert(words.end(), command.begin(), command.end());
  Sample sample;
  sample.parse(words);
  CHECK(sample.command == command);
  CHECK(sample.name == "n");
  CHECK(sample.note == "none");
}

TEST_CASE("a value that may be left out before a command takes none of its words") {
  const bool given = GENERATE(true, false);
  CLI::App app{"", "sample"};
  std::string name, value = "default";
  Words command;
  CLI::App* elect = app.add_subcommand("elect");
  elect->add_option("NAME", name)->required();
  elect->add_option("VALUE", value);
  elect->add_option("COMMAND", command);
  command_line::parse(app, given ? Words{"elect", "n", "v", "--", "touch", "[a]"} : Words{"elect", "n", "--", "touch", "[a]"});
  CHECK(name == "n");
  CHECK(value == (given ? "v" : "default"));
  CHECK(command == Words{"touch", "[a]"});
}

TEST_CASE("the first word of a command ends the options") {
  const Words command = {"./deploy", "--version", "1.4", "--show", "-l", "--endpoints", "a", "--help", "--", "[a]", "put"};
  Words words = {"lock", "--lease", "1", "n", "--note", "mine"};
  words.insert(words.end(), command.begin(), command.end());
  Sample sample;
  CHECK(command_line::options_end(sample.app, words) == 6);
  sample.parse(words);
  CHECK(sample.command == command);
  CHECK(sample.note == "mine");
  CHECK(sample.endpoints.empty());
  CHECK_FALSE(sample.show);
}

TEST_CASE("options may follow a list that is no command") {
  Sample sample;
  sample.parse({"lease", "renew", "1", "--endpoints", "a", "2"});
  CHECK(sample.endpoints == "a");
  CHECK(sample.ids == std::vector<std::uint64_t>{1, 2});
}

TEST_CASE("an option gets its own value, whatever it looks like, and not the next word") {
  const std::string value =
      GENERATE(as<std::string>(), "[a,b]", "[", "++", "--", "", "--note=", "--show", "-n", "a=b", "\x01", " x ");
  const bool joined = GENERATE(true, false);
  CAPTURE(value, joined);
  Sample sample;
  const auto option = [&](const std::string& name) { return joined ? Words{name + "=" + value} : Words{name, value}; };
  Words words = {"lock"};
  for (const char* name : {"--note", "--tag", "--tag"})
    for (const std::string& word : option(name)) words.push_back(word);
  words.insert(words.end(), {"n", "--", "true"});
  sample.parse(words);
  CHECK(sample.note == value);
  CHECK(sample.tags == Words{value, value});
  CHECK(sample.name == "n");
  CHECK(sample.command == Words{"true"});
}

TEST_CASE("an option that is bound to a list takes the words that follow it, unless others must be there first") {
  Sample after;
  after.parse({"lock", "n", "--tag", "a", "[b,c]", "++", "--note", "d", "--tag=e", "f", "--", "true"});
  CHECK(after.tags == Words{"a", "[b,c]", "++", "e", "f"});
  CHECK(after.note == "d");
  CHECK(after.command == Words{"true"});
  Sample before;
  before.parse({"lock", "--tag", "a", "n", "true"});
  CHECK(before.tags == Words{"a"});
  CHECK(before.name == "n");
  CHECK(before.command == Words{"true"});
}

TEST_CASE("a value that may be left out is there when it is empty") {
  Sample sample;
  sample.parse({"put", "k", ""});
  CHECK(sample.value == "");
  Sample plus;
  plus.parse({"put", "k", "++"});
  CHECK(plus.value == "++");
  Sample joined;
  joined.parse({"put", "--if-value=", "k", "v"});
  CHECK(joined.name == "k");
  CHECK(joined.value == "v");
  CHECK(joined.note.empty());
}

TEST_CASE("whole numbers are read as people write them, and what is none is refused") {
  const auto lease_of = [](const std::string& text) {
    Sample sample;
    sample.parse({"lock", "n", "--lease", text});
    return sample.lease;
  };
  CHECK(lease_of("010") == 10);
  CHECK(lease_of("0") == 0);
  CHECK(lease_of("000") == 0);
  CHECK(lease_of(" 5") == 5);
  CHECK(lease_of("0x1F") == 31);
  CHECK(lease_of("18446744073709551615") == 18446744073709551615ULL);
  for (const char* text : {"", " ", "-1", "5x", "1e3", "0x", "18446744073709551616", "[1]"}) {
    CAPTURE(text);
    CHECK(Sample().refusal({"lock", "n", "--lease", text}) != "");
  }
  Sample signed_one;
  signed_one.parse({"lease", "add", "-010"});
  CHECK(signed_one.delta == -10);
  Sample several;
  several.parse({"lease", "renew", "1", "2", "3"});
  CHECK(several.ids == std::vector<std::uint64_t>{1, 2, 3});
}

TEST_CASE("what is wrong is said of the word that is meant") {
  CHECK(Sample().refusal({"lock", "n", "-l", "ls"}) == "unknown option '-l'");
  CHECK(Sample().refusal({"lock", "n", "--version", "1.4"}) == "unknown option '--version'");
  CHECK(Sample().refusal({"--version"}) == "sample 1");
  CHECK(Sample().refusal({"lock", "n", "--tag", "a", "ls"}) == "'ls' may be a value or a command; put --tag or -- before it");
  CHECK(Sample().refusal({"put", "k", "v", "[w]"}) == "unexpected argument '[w]'");
  CHECK(Sample().refusal({"lokc", "n"}) == "unknown command 'lokc'");
  CHECK(Sample().refusal({"lease", "[x]"}) == "unknown command '[x]'");
  CHECK(Sample().refusal({"lock"}) == "NAME is required");
  CHECK(Sample().refusal({"lock", "n", "--order", "left"}) == "--order: invalid value 'left': expected one of up, down");
  CHECK(Sample().refusal({"lock", "n", "--format", "table"}) == "--format: invalid value 'table': expected one of json, simple");
}

TEST_CASE("a duration has units, or is a number of the option's own unit") {
  using namespace std::chrono_literals;
  for (const char* text : {"1m30s", "90", "90.0", "9e1", "00:01:30"})
    CHECK(command_line::parse_duration_in(text, 1s).value() == 90s);
  CHECK(command_line::parse_duration_in(".5", 1s).value() == 500ms);
  CHECK(command_line::parse_duration_in("250", 1ms).value() == 250ms);
  CHECK(command_line::parse_duration_in("2s", 1ms).value() == 2s);
  for (const char* text : {"", "-1", "nan", "inf", "1e30", "5x"}) CHECK_FALSE(command_line::parse_duration_in(text, 1s));
}

TEST_CASE("a flag wins over the program's variable, that over the files in their order, and those over a shared variable") {
  const conclave::test::ScratchDir directory;
  const std::string first = directory.path() / "first", second = directory.path() / "second.toml";
  const int best = GENERATE(0, 1, 2, 3, 4);
  std::ofstream(first) << "TOOL_CONFIG=" << second << "\nTOOL_SLOTS=" << (best <= 2 ? "2" : "") << "\n";
  std::ofstream(second) << (best <= 3 ? "slots = 3\n" : "");
  CLI::App app("", "tool");
  std::string environment_file, config;
  int slots = -1;
  app.add_option("--environment-file", environment_file);
  app.add_option("--config", config);
  command_line::set_variables(app.add_option("--slots", slots), {"CONCLAVE_SLOTS"});
  command_line::Sources sources{.files = {{"environment-file", command_line::FileKind::variables}, {"config"}},
                                .known = {.prefix = "TOOL_"}};
  sources.environment = [&](const std::string& name) {
    return name == "CONCLAVE_SLOTS" ? "4" : name == "TOOL_SLOTS" && best <= 1 ? "1" : "";
  };
  Words words = {"--environment-file", first};
  if (best == 0) words.emplace_back("--slots=0");
  command_line::parse(app, words, sources);
  CHECK(slots == best);
  CHECK(sources.used.contains("slots") == (best != 0));
}

TEST_CASE("an invalid value in a file is reported with its line, and does not hide the help") {
  const conclave::test::ScratchDir directory;
  std::string path = directory.path() / "tool.toml";
  std::ofstream(path) << "\nslots = 'many'\n";
  CLI::App app("", "tool");
  int slots = 0;
  app.add_option("--config", path);
  app.add_option("--slots", slots);
  command_line::Sources sources{.files = {{"config"}}};
  if (GENERATE(true, false))
    CHECK_THROWS_WITH(command_line::parse(app, {"--config", path}, sources), Catch::Matchers::StartsWith(path + ":2: --slots: "));
  else
    CHECK_THROWS_AS(command_line::parse(app, {"--config", path, "--help"}, sources), CLI::CallForHelp);
}

TEST_CASE("the help is grouped and wrapped, and has none of CLI11's type descriptions") {
  CLI::App app("Do things.", "tool");
  std::string address;
  int format = 0;
  std::chrono::milliseconds wait{90'000};
  app.add_subcommand("put", "Write a key\nMore about it.")->group("Keys");
  app.add_option("-w,--format", format, "Output format")
      ->transform(CLI::CheckedTransformer(std::map<std::string, int>{{"simple", 0}, {"json", 1}}));
  command_line::hide_aliases(app.add_option("--listen,--bind", address, "Address")->type_name("HOST:PORT")->required());
  command_line::add_duration(app, "--wait", wait, "Maximum time to wait for the lock before giving up and exiting with code 3")
      ->group("Locks")
      ->envname("TOOL_WAIT");
  app.footer("Examples:\n  tool  put a");
  CHECK_THROWS_AS(command_line::parse(app, {"--help"}), CLI::CallForHelp);
  CHECK(app.help() == R"(Do things.

Usage: tool [OPTIONS] [SUBCOMMAND]

Keys:
  put  Write a key

Options:
  -w,--format json|simple  Output format
  --listen HOST:PORT       Address (required)
  -h,--help                Print this help message and exit

Locks:
  --wait DURATION          Maximum time to wait for the lock before giving up and exiting with code
                           3 (default: 1m30s; env: TOOL_WAIT)

Examples:
  tool  put a
)");
}
