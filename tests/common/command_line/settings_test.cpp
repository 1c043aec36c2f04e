#include "conclave/command_line/settings.hpp"

#include <algorithm>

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
  CHECK(refusal("a=1\n").starts_with("a.conf:1: unknown setting 'a'"));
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
