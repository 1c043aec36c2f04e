#include "conclave/command_line/settings.hpp"

#include <algorithm>
#include <cstdio>
#include <cstdlib>

#include "conclave/command_line/file_extras.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::command_line;

namespace {

const KnownSettings known{{"strategy", "group", "pre-hook", "health-hold"},
                          "LOCKSMITHD_",
                          {{"REBOOT_STRATEGY", "strategy"}},
                          {"GROUP", "LOCKSMITHCTL_GROUP"},
                          {"pre-hook"}};

Settings read(const std::string& bytes, FileKind kind = FileKind::variables) {
  const auto settings = parse_settings(bytes, "a.conf", kind, known);
  INFO(bytes << (settings ? "" : settings.error().context));
  REQUIRE(settings.has_value());
  return *settings;
}

std::string refusal(const std::string& bytes, FileKind kind = FileKind::variables) {
  const auto settings = parse_settings(bytes, "a.conf", kind, known);
  INFO(bytes);
  REQUIRE_FALSE(settings.has_value());
  return settings.error().context;
}

FileExtras extras_of(const std::string& bytes, FileKind kind = FileKind::variables) {
  FileExtras extras;
  const auto settings = parse_settings(bytes, "a.conf", kind, known, extras);
  INFO(bytes << (settings ? "" : settings.error().context));
  REQUIRE(settings.has_value());
  return extras;
}

std::string hook_of(const std::string& bytes, FileKind kind = FileKind::variables) {
  return read(bytes, kind).at("pre-hook").values.front();
}

/// The value of LOCKSMITHD_GROUP after each of `lines` in the real shell.
std::vector<std::string> groups_in_sh(const std::vector<std::string>& lines) {
  std::string script = "show() { printf '%s\\0' \"$LOCKSMITHD_GROUP\"; }\n";
  for (const std::string& line : lines) script += line + "show\n";
  std::FILE* const shell = ::popen(script.c_str(), "r");  // NOLINT(cert-env33-c): the shell is the reference
  REQUIRE(shell != nullptr);
  std::vector<std::string> values;
  std::string value;
  for (int c = std::fgetc(shell); c != EOF; c = std::fgetc(shell)) {
    if (c == 0)
      values.push_back(std::exchange(value, {}));
    else
      value += static_cast<char>(c);
  }
  REQUIRE(::pclose(shell) == 0);
  return values;
}

}  // namespace

TEST_CASE("a setting counts in each form in which people write it") {
  for (const char* const line : {"LOCKSMITHD_STRATEGY=off", "export LOCKSMITHD_STRATEGY=off", "  LOCKSMITHD_STRATEGY = off  ",
                                 "Locksmithd_Strategy=off", "locksmithd_strategy='off'", "LOCKSMITHD_STRATEGY=\"off\" # never",
                                 "strategy=off", "Strategy=off", "REBOOT_STRATEGY=off", "\xEF\xBB\xBFLOCKSMITHD_STRATEGY=off\r\n",
                                 "# update.conf\rLOCKSMITHD_STRATEGY=off\r", "GROUP=stable\nREBOOT_STRATEGY=off\n"}) {
    const Settings settings = read(line);
    INFO(line);
    REQUIRE(settings.size() == 1);
    CHECK(settings.at("strategy").values == std::vector<std::string>{"off"});
  }
  for (const char* const text :
       {"pre-hook = [\"a\", \"b\"]", "PRE_HOOK = ['a', 'b']", "\xEF\xBB\xBFLOCKSMITHD_PRE_HOOK = [\r\n \"a\",\r\n \"b\"]"})
    CHECK(read(text, FileKind::toml).at("pre-hook").values == std::vector<std::string>{"a", "b"});
}

TEST_CASE("what is not read is refused with its place and the right way") {
  CHECK(refusal("\nSTRATEGY=off\n") == "a.conf:2: unknown variable 'STRATEGY'; rename it to LOCKSMITHD_STRATEGY");
  CHECK(refusal("LOCKSMITH_PRE_HOOK=x") == "a.conf:1: unknown variable 'LOCKSMITH_PRE_HOOK'; rename it to LOCKSMITHD_PRE_HOOK");
  CHECK(refusal("LOCKSMITHCTL_STRATEGY=off") ==
        "a.conf:1: unknown variable 'LOCKSMITHCTL_STRATEGY'; rename it to LOCKSMITHD_STRATEGY");
  CHECK(refusal("LOCKSMITHD_STRATGY=off") ==
        "a.conf:1: unknown setting 'LOCKSMITHD_STRATGY'; valid settings are strategy, group, pre-hook, health-hold");
  CHECK(refusal("a=1\n", FileKind::by_name).starts_with("a.conf:1: unknown setting 'a'"));
  CHECK(refusal("set LOCKSMITHD_STRATEGY=off") == "a.conf:1: invalid setting name 'set LOCKSMITHD_STRATEGY'");
  CHECK(refusal("LOCKSMITHD_GROUP=a\nwrong\n") == "a.conf:2: expected NAME=VALUE");
  CHECK(refusal("group=\"a\nb=1") == "a.conf:1: group: the closing quote is missing");
  CHECK(refusal("group=a # b") == "a.conf:1: group: the value contains '#'; put the comment on its own line, or quote the value");
  CHECK(refusal("group='a' b") == "a.conf:1: group: unexpected text 'b' after the closing quote");
  CHECK(refusal("group=\u201Ca\u201D") == "a.conf:1: group: the value has typographic quotes; use plain quotes (\")");
  CHECK(refusal("pre-hook=[\"a\"]").starts_with("a.conf:1: pre-hook: lists are only supported in TOML files"));
  CHECK(refusal("group = \"K\xF6ln\"", FileKind::toml) == "a.conf:1: the byte 0xf6 is not UTF-8; save the file as UTF-8");
  CHECK(refusal("\ngroup = a", FileKind::toml).starts_with("a.conf:2: "));
  CHECK(refusal("\ncolour = 1", FileKind::toml).starts_with("a.conf:2: unknown setting 'colour'"));
  CHECK(refusal("[locksmithd]\ngroup = \"a\"", FileKind::toml).starts_with("a.conf:1: "));
}

TEST_CASE("a file may have names of other programs, and tests in brackets") {
  CHECK(read("GROUP=stable\nSERVER=https://a\nLOCKSMITHCTL_GROUP=b\nNGINX_GROUP=c\nPATH=/bin\n").empty());
  CHECK(read("LOCKSMITHD_PRE_HOOK=[ -e /a ] # b").at("pre-hook").values.front() == "[ -e /a ] # b");
}

TEST_CASE("where a file sets a flag twice, the full name wins and then the last line") {
  CHECK(read("LOCKSMITHD_STRATEGY=off\nREBOOT_STRATEGY=reboot\nstrategy=lock").at("strategy").values.front() == "off");
  CHECK(read("group=a\ngroup=b").at("group").place == "a.conf:2: group");
}

TEST_CASE("a message about a flag gets the place where a file has set it") {
  const Settings settings = read("\nhealth-hold=soon\n");
  CHECK(with_place(settings, "--health-hold: 'soon' is no time") == "a.conf:2: --health-hold: 'soon' is no time");
  CHECK(with_place(settings, "--health-hold-more: no") == "--health-hold-more: no");
  CHECK(with_place(settings, "--group: no") == "--group: no");
}

TEST_CASE("a file that cannot be read is told with the cause") {
  CHECK(read_settings("/nowhere/a.toml", FileKind::by_name, known).error().context ==
        "cannot read /nowhere/a.toml: No such file or directory");
  CHECK(read_settings("/", FileKind::by_name, known).error().context == "cannot read /: Is a directory");
}

TEST_CASE("a word of quotes and escapes has the value that sh gives it, or is reported") {
  const std::vector<std::string> pieces{"",
                                        "a",
                                        "#",
                                        "\\ ",
                                        "\\\\",
                                        "\\'",
                                        "\\$x",
                                        "\\\n",
                                        "$x",
                                        "~",
                                        "'$x \\\"'",
                                        "'a\\\nb'",
                                        R"("\"\\\$\`\n ;#'")",
                                        "\"a\\\nb\nc\"",
                                        "\"$x\""};
  const std::string start = GENERATE("LOCKSMITHD_GROUP=", "export LOCKSMITHD_GROUP=");
  std::size_t accepted = 0;
  for (const std::string& first : pieces) {
    std::vector<std::string> lines;
    std::vector<std::string> values;
    for (const std::string& second : pieces)
      for (const std::string& third : pieces) {
        const std::string line = std::string(start).append(first).append(second).append(third).append("\n");
        const auto settings = parse_settings(line, "a.conf", FileKind::variables, known);
        if (!settings || !extras_of(line).warnings.empty()) continue;
        lines.push_back(line);
        values.push_back(settings->at("group").values.front());
      }
    const std::vector<std::string> expected = groups_in_sh(lines);
    REQUIRE(expected.size() == lines.size());
    for (std::size_t i = 0; i < lines.size(); ++i) {
      INFO(lines[i]);
      REQUIRE(values[i] == expected[i]);
    }
    accepted += lines.size();
  }
  CHECK(accepted > 1000);
}

TEST_CASE("escapes and continued lines are read, and later lines keep their numbers") {
  CHECK(hook_of(R"(export LOCKSMITHD_PRE_HOOK="! grep -q \"primary\" role")") == R"(! grep -q "primary" role)");
  CHECK(hook_of("LOCKSMITHD_PRE_HOOK=a 60 \\\n  b") == "a 60   b");
  CHECK(read("# a \\\nOTHER='a\nb'\nMORE=a\\\nb\ngroup=a").at("group").place == "a.conf:6: group");
}

TEST_CASE("a line that only a shell can read is refused") {
  const auto [line, cause] = GENERATE(table<std::string, std::string>({
      {"export LOCKSMITHD_GROUP=db LOCKSMITHD_STRATEGY=off", "several variables"},
      {"LOCKSMITHD_GROUP=\"db\" LOCKSMITHD_STRATEGY=\"off\"", "several variables"},
      {"export LOCKSMITHD_GROUP=db PATH", "several variables"},
      {"export PATH=/bin LOCKSMITHD_STRATEGY=off", "several variables"},
      {"LOCKSMITHD_PRE_HOOK=a; export LOCKSMITHD_STRATEGY=off", "several variables"},
      {"export LOCKSMITHD_GROUP=$ROLE", "expand '$'"},
      {"LOCKSMITHD_GROUP=\"${ROLE}\"", "expand '$'"},
      {"LOCKSMITHD_GROUP=`hostname`", "expand '`'"},
      {"export LOCKSMITHD_GROUP=web;", "character ;"},
      {"LOCKSMITHD_GROUP=web$ROLE", "expand '$'"},
      {"LOCKSMITHD_GROUP=web-$role", "expand '$'"},
      {"LOCKSMITHD_GROUP=$ROLE\nexport LOCKSMITHD_GROUP=db", "expand '$'"},
      {"LOCKSMITHD_GROUP=a LOCKSMITHD_STRATEGY=off\nLOCKSMITHD_GROUP=b", "several variables"},
      {"LOCKSMITHD_GROUP=web'1'", "character '"},
      {"LOCKSMITHD_PRE_HOOK='grep '$A' file'", "quotes differently"},
      {R"(export LOCKSMITHD_PRE_HOOK="a" && "b")", "unexpected text"},
      {R"(export LOCKSMITHD_PRE_HOOK="a "b c"" LOCKSMITHD_STRATEGY="off")", "unexpected text"},
      {R"(export LOCKSMITHD_PRE_HOOK="! grep "a b" $ROLE_FILE")", "does not get $ROLE_FILE"},
      {R"(LOCKSMITHD_PRE_HOOK=grep 'a\|b\\' file)", "removes the backslash"},
      {"LOCKSMITHD_PRE_HOOK=\"! grep primary $ROLE_FILE\"", "does not get $ROLE_FILE"},
      {"LOCKSMITHD_GROUP= # none", "comment"},
      {"LOCKSMITHD_PRE_HOOK=a \\\r\n b\r\n", "LF line ends"},
  }));
  const std::string message = refusal("export ROLE_FILE=~/role\n" + line);
  INFO(message);
  CHECK(message.starts_with("a.conf:2: "));
  CHECK(message.find(cause) != std::string::npos);
}

TEST_CASE("commands and flags keep the text that is meant for a later shell") {
  for (const std::string start : {"LOCKSMITHD_PRE_HOOK=", "export LOCKSMITHD_PRE_HOOK="}) {
    for (const char* const command : {"systemctl stop nginx", "env LOCKSMITHD_GROUP=a b", "a \"$(b)\" | c; [ $? = 1 ]"})
      CHECK(hook_of(start + command) == command);
    CHECK(hook_of(start + "\"echo $EVENT\"") == "echo $EVENT");
  }
  CHECK(hook_of("LOCKSMITHD_PRE_HOOK=grep 'a\\|b' file", FileKind::by_name) == "grep 'a\\|b' file");
  CHECK(read("export LOCKSMITHD_GROUP=Mon, Thu 02:00").at("group").values.front() == "Mon, Thu 02:00");
  CHECK(read("export PATH=$PATH:~/bin\nOTHER=$(a b); c\n").empty());
  const auto flags_of = [](const std::string& value) {
    const auto settings = parse_settings("A_RUN_FLAGS=" + value, "a.conf", FileKind::variables, {{"run-flags"}, "A_"});
    return settings ? settings->at("run-flags").values.front() : settings.error().context;
  };
  for (const char* const flags : {"--label disk=ssd", "--check \"haproxy -c -f $FILE; true\""}) CHECK(flags_of(flags) == flags);
  CHECK(flags_of("\"--label host=$HOSTNAME\"").starts_with("a.conf:1: A_RUN_FLAGS: only a shell can expand"));
}

TEST_CASE("a line is refused if the environment shows that systemd has misread it") {
  const auto [text, passed] =
      GENERATE(table<std::string, std::string>({{"\nLOCKSMITHD_GROUP=\"db\" # ours", "db# ours"},
                                                {"\nLOCKSMITHD_GROUP=\"d\"b # ours", "db # ours"},
                                                {"\nLOCKSMITHD_GROUP=db \\\n", "db "},
                                                {"LOCKSMITHD_GROUP=web\nexport LOCKSMITHD_GROUP=db", "web"}}));
  CHECK(read(text).at("group").values.front() == "db");
  ::setenv("LOCKSMITHD_GROUP", passed.c_str(), 1);
  const auto settings = parse_settings(text, "a.conf", FileKind::variables, known);
  ::unsetenv("LOCKSMITHD_GROUP");
  REQUIRE_FALSE(settings.has_value());
  CHECK(settings.error().context.starts_with("a.conf:2: LOCKSMITHD_GROUP: systemd "));
}

TEST_CASE("a second spelling of a TOML key does not replace the first in silence") {
  CHECK(refusal("health-hold = 1\nHealth_Hold = 2", FileKind::toml) ==
        "a.conf:2: Health_Hold contradicts a.conf:1: health-hold; remove one of them");
  CHECK(read("health-hold = 1\nhealth_hold = 1", FileKind::toml).size() == 1);
}

TEST_CASE("a variable with a typo is not taken for that of another program") {
  for (const std::string name : {"LOKSMITHD_GROUP", "LOCKSMTIHD_GROUP", "LOCKSMYTHD_GROUP", "LOCKSSMITHD_GROUP"})
    CHECK(refusal(name + "=db").ends_with("rename it to LOCKSMITHD_GROUP"));
  CHECK(refusal("REBOOT_STRATGY=off").ends_with("rename it to REBOOT_STRATEGY"));
  CHECK(read("BLACKSMITH_GROUP=db\nBOOT_STRATEGY=off").empty());
}

TEST_CASE("the variables of an environment file are passed on, with or without export") {
  const std::string text =
      "set -a\nhttps_proxy=http://h:1\nexport no_proxy=a,b\nexport ROLE_FILE='/a b'\nexport ROLE_FILE no_proxy\n";
  const FileExtras extras = extras_of(text);
  CHECK(extras.variables ==
        std::map<std::string, std::string>{{"https_proxy", "http://h:1"}, {"no_proxy", "a,b"}, {"ROLE_FILE", "/a b"}});
  CHECK(hook_of(text + "LOCKSMITHD_PRE_HOOK=cat $ROLE_FILE") == "cat $ROLE_FILE");
  CHECK(extras_of(text, FileKind::by_name).variables.empty());
  CHECK(extras_of("set -a\nhttps_proxy=http://h:1\nCEPH_ARGS=--id 'a b' -l c=d\nREBOOT_STRATEGY2=off").warnings.empty());
}

TEST_CASE("a line that the program does not use is only a warning, and a wrong value is not passed on") {
  const std::string line = GENERATE("KUBECONFIG=$HOME/k", "KUBECONFIG=/k # admin", "PATH=$PATH:/snap/bin", "export KUBECONFIG=~/k",
                                    "export A=1 B=2", "MOTD='it's'", "umask 022", "LOCKSMITHD_GROUP=$ROLE");
  INFO(line);
  const FileExtras extras = extras_of("\n" + line + "\nLOCKSMITHD_GROUP='db'\n");
  CHECK(extras.variables == std::map<std::string, std::string>{{"LOCKSMITHD_GROUP", "db"}});
  REQUIRE(extras.warnings.size() == 1);
  CHECK(extras.warnings.front().starts_with("a.conf:2: "));
}

TEST_CASE("a line that may be meant as a setting is never skipped in silence") {
  for (const char* const line : {"stratgy=off", "reboot_stratgy=off", "locksmith_strategy=off", "drain-hook=a", ". /etc/more",
                                 "unset LOCKSMITHD_GROUP", "export LOCKSMITHD_GROUP db", "set -a; . /etc/more"})
    CHECK(refusal(line).starts_with("a.conf:1: "));
  CHECK(extras_of("reboot_policy=off").warnings.size() == 1);
  CHECK(extras_of("export PATH=/only/here").warnings.size() == 1);
}

TEST_CASE("a line with one sensible meaning has that meaning, and a warning") {
  const auto [line, value] = GENERATE(table<std::string, std::string>({
      {"LOCKSMITHD_GROUP=svc$prod", "svc$prod"},
      {"LOCKSMITHD_GROUP=R&D(1)", "R&D(1)"},
      {"LOCKSMITHD_GROUP=o'brien", "o'brien"},
      {"export LOCKSMITHD_GROUP=rack one", "rack one"},
      {"export LOCKSMITHD_PRE_HOOK=make TARGET=drain", "make TARGET=drain"},
      {"LOCKSMITHD_PRE_HOOK= # none", ""},
      {"LOCKSMITHD_PRE_HOOK='grep 'a|b' file'", "grep 'a|b' file"},
      {R"(LOCKSMITHD_PRE_HOOK=grep 'a\|b' file)", R"(grep 'a\|b' file)"},
      {R"(export LOCKSMITHD_PRE_HOOK="logger "it's $EVENT"")", R"(logger "it's $EVENT")"},
  }));
  INFO(line);
  CHECK(read(line).begin()->second.values.front() == value);
  CHECK(extras_of(line).warnings.size() == 1);
}

TEST_CASE("the edit distance counts a swap of neighbours as one edit") {
  CHECK(edit_distance("name", "name") == 0);
  for (const char* typo : {"nme", "names", "nane", "anme", "naem"}) CHECK(edit_distance(typo, "name") == 1);
  CHECK(edit_distance("", "name") == 4);
  CHECK(edit_distance("name", "") == 4);
  CHECK(edit_distance("ca", "abc") == 3);  // a swapped pair is not edited again
  CHECK(edit_distance(std::string(100'000, 'n'), "name") == 99'999);
}
