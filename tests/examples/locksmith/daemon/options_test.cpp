#include "options.hpp"

#include <fstream>
#include <map>

#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"
#include "files.hpp"

using namespace conclave;
using namespace conclave::locksmith;
using namespace conclave::locksmith::daemon;
using namespace std::chrono_literals;

namespace {

Parsed parse(const std::vector<std::string>& arguments, const std::map<std::string, std::string>& environment = {}) {
  return parse_options(arguments, [&](const std::string& name) {
    const auto found = environment.find(name);
    return found == environment.end() ? std::nullopt : std::optional<std::string>(found->second);
  });
}

}  // namespace

TEST_CASE("flags win over the environment, and that over the file") {
  test::ScratchDir scratch;
  const std::string file = scratch.path() / "locksmithd.toml";
  std::ofstream(file) << "group = \"file\"\npre-hook = [\"one\", \"two\"]\nhealth-hold = \"7s\"\n";
  const auto parsed =
      parse({"--config", file, "--strategy", "reboot"}, {{"LOCKSMITHD_GROUP", "variable"}, {"REBOOT_STRATEGY", "off"}});
  INFO(parsed.text);
  REQUIRE(parsed.options);
  CHECK(parsed.options->group == "variable");
  CHECK(parsed.options->pre_hooks == std::vector<std::string>{"one", "two"});
  CHECK(parsed.options->agent.life.health_hold == 7s);
  CHECK(parsed.options->agent.life.strategy == Strategy::reboot);
}

TEST_CASE("the names of locksmith 0.6 are known") {
  const auto parsed = parse({}, {{"REBOOT_STRATEGY", "etcd-lock"},
                                 {"LOCKSMITHD_ENDPOINT", "https://a:1,b:2"},
                                 {"LOCKSMITHD_REBOOT_WINDOW_START", "Thu 04:00"},
                                 {"LOCKSMITHD_REBOOT_WINDOW_LENGTH", "1h30m"},
                                 {"LOCKSMITHD_ETCD_CAFILE", "/ca.pem"}});
  INFO(parsed.text);
  REQUIRE(parsed.options);
  CHECK(parsed.options->agent.life.strategy == Strategy::lock);
  CHECK(parsed.options->client.endpoints == std::vector<std::string>{"a:1", "b:2"});
  CHECK(window_text(parsed.options->agent.windows.at(0)) == "thu 04:00 1h30m");
  CHECK(parsed.options->client.tls->ca_file == "/ca.pem");
  test::ScratchDir scratch;
  const std::string file = scratch.path() / "update.conf";
  std::ofstream(file) << "# update.conf\nGROUP=stable\nREBOOT_STRATEGY=\"off\"\n";
  const auto from_file = parse({"--config", file});
  INFO(from_file.text);
  REQUIRE(from_file.options);
  CHECK(from_file.options->agent.life.strategy == Strategy::off);
  CHECK(from_file.options->group == "default");
}

TEST_CASE("lines that systemd passed over count as if they were in the environment") {
  test::ScratchDir scratch;
  const std::string file = scratch.path() / "locksmithd";
  const std::string config = scratch.path() / "locksmithd.toml";
  std::ofstream(config) << "host = \"from-toml\"\n";
  std::ofstream(file) << "\xEF\xBB\xBFLOCKSMITHD_STRATEGY=off\r\nexport LOCKSMITHD_CONFIG=" << config
                      << "\r\nLOCKSMITHD_GROUP=a\r\nLOCKSMITHD_ZONE=\r\nPATH=/bin\r\n";
  const auto parsed = parse({"--environment-file", file}, {{"LOCKSMITHD_GROUP", "b"}});
  INFO(parsed.text);
  REQUIRE(parsed.options);
  CHECK(parsed.options->agent.life.strategy == Strategy::off);
  CHECK(parsed.options->group == "b");
  CHECK(parsed.options->host == "from-toml");
  CHECK(parsed.options->agent.zone == "UTC");
  CHECK(parse({"--environment-file", "/nowhere/locksmithd"}).options);
  std::ofstream(file) << "\nLOCKSMITHD_STRATEGY=never\n";
  CHECK(parse({"--environment-file", file})
            .text.starts_with("locksmithd: " + file + ":2: LOCKSMITHD_STRATEGY: 'never' is not a strategy"));
}

TEST_CASE("a command that systemd has garbled is taken from the file") {
  test::ScratchDir scratch;
  const std::string file = scratch.path() / "locksmithd";
  std::ofstream(file) << "LOCKSMITHD_NEED_COMMAND= # none\nLOCKSMITHD_NOTIFY_COMMAND=\"mail -s \"a b\" root\"\n";
  const auto parsed = parse({"--environment-file", file},
                            {{"LOCKSMITHD_NEED_COMMAND", "# none"}, {"LOCKSMITHD_NOTIFY_COMMAND", "mail -s a b\" root\""}});
  INFO(parsed.text);
  REQUIRE(parsed.options);
  CHECK(parsed.options->need_command.empty());  // as a command, the comment would succeed and so ask for a reboot
  CHECK(parsed.options->notify_command == "mail -s \"a b\" root");
  CHECK(parse({"--environment-file", file}, {{"LOCKSMITHD_NEED_COMMAND", "other"}}).options.value().need_command == "other");
}

TEST_CASE("the flags and variables of all programs work, after locksmithd's own settings") {
  const std::map<std::string, std::string> shared = {{"CONCLAVE_ENDPOINTS", "shared:1"}, {"CONCLAVE_USER", "ann"}};
  const auto parsed = parse({"--cacert", "/ca.pem", "--server-name", "members", "--timeout", "1m"}, shared);
  INFO(parsed.text);
  REQUIRE(parsed.options);
  CHECK(parsed.options->client.endpoints == std::vector<std::string>{"shared:1"});
  CHECK(parsed.options->client.user == "ann");
  CHECK(parsed.options->client.request_timeout == 1min);
  CHECK(parsed.options->client.tls.value().server_name == "members");
  test::ScratchDir scratch;
  const std::string file = scratch.path() / "locksmithd.toml";
  std::ofstream(file) << "endpoints = [\"a:1\", \"b:2\"]\nca-file = \"\"\n";
  const Options from_file = parse({"--config", file}, shared).options.value();
  CHECK(from_file.client.endpoints == std::vector<std::string>{"a:1", "b:2"});
  CHECK(from_file.client.tls.has_value());
}

TEST_CASE("the connection settings of other programs may share the environment file") {
  test::ScratchDir scratch;
  const std::string file = scratch.path() / "locksmithd";
  std::ofstream(file) << "TIMEOUT=3\nKEY=x\nLOCKSMITHCTL_ENDPOINT=a:1\nCONCLAVECTL_CACERT=/ca.pem\nCONCLAVE_ENDPOINTS=a:1\n";
  CHECK(parse({"--environment-file", file}).text == "");
}

TEST_CASE("the shared variables work in the environment file, after locksmithd's own") {
  test::ScratchDir scratch;
  const std::string file = scratch.path() / "locksmithd";
  std::ofstream(file) << "LOCKSMITHD_USER=own\nCONCLAVE_USER=shared\nCONCLAVE_ENDPOINTS=shared:1\nCONCLAVE_CACERT=/ca.pem\n";
  const auto parsed = parse({"--environment-file", file});
  INFO(parsed.text);
  REQUIRE(parsed.options);
  CHECK(parsed.options->client.endpoints == std::vector<std::string>{"shared:1"});
  CHECK(parsed.options->client.tls.value().ca_file == "/ca.pem");
  CHECK(parsed.options->client.user == "own");
}

TEST_CASE("an endpoint that is written with https is never asked in the clear") {
  CHECK(parse({"--endpoints", "https://a:1"}).options->client.tls.has_value());
  CHECK_FALSE(parse({"--endpoints", "http://a:1"}).options->client.tls.has_value());
  const auto mixed = parse({"--endpoints", "http://a:1,https://b:2"});
  REQUIRE(mixed.options);
  CHECK(mixed.options->client.tls.has_value());
}

TEST_CASE("what is wrong with an option is told with its place") {
  CHECK(parse({"--strategy", "maybe"}).text == "locksmithd: --strategy: 'maybe' is not a strategy; use off, reboot or lock\n");
  CHECK(parse({}, {{"LOCKSMITHD_HEALTH_HOLD", "soon"}})
            .text.starts_with("locksmithd: LOCKSMITHD_HEALTH_HOLD: 'soon' is not a duration"));
  CHECK(parse({"--window-start", "02:00"}).text.find("a window needs both") != std::string::npos);
  CHECK(parse({"--nonsense"}).exit_code == 2);
  CHECK(parse({"--help"}).exit_code == 0);
  CHECK(parse({"--config", "/nowhere.toml"}).text == "locksmithd: cannot read /nowhere.toml: No such file or directory\n");
}

TEST_CASE("a key that is not known is refused") {
  test::ScratchDir scratch;
  const std::string file = scratch.path() / "x.toml";
  std::ofstream(file) << "colour = \"red\"\n";
  CHECK(parse({"--config", file}).text.find("unknown setting 'colour'") != std::string::npos);
}

TEST_CASE("one daemon at a time has the state, and reads what was saved") {
  test::ScratchDir scratch;
  const std::string path = scratch.path() / "state";
  {
    auto state = StateDirectory::open(path);
    REQUIRE(state);
    CHECK(StateDirectory::open(path).error().code == Errc::already_exists);
    CHECK_FALSE(*state->load());
    const Journal journal{Stage::rebooting, "boot", Revision(3), {}, "kernel"};
    REQUIRE(state->save(encode(journal)));
    CHECK(**state->load() == journal);
  }
  auto again = StateDirectory::open(path);
  REQUIRE(again);
  REQUIRE(again->save("nonsense"));
  const auto spoilt = again->load();
  REQUIRE_FALSE(spoilt);
  CHECK(spoilt.error().code == Errc::corruption);
  CHECK(spoilt.error().context.starts_with(path + "/journal: "));
}

TEST_CASE("an empty LOCKSMITHD_GROUP does not put the machine into the default group") {
  const auto refused = parse({}, {{"LOCKSMITHD_GROUP", ""}});
  CHECK(refused.exit_code == 1);
  CHECK(refused.text.starts_with("locksmithd: LOCKSMITHD_GROUP is empty"));
  CHECK(parse({"--group", "db"}, {{"LOCKSMITHD_GROUP", ""}}).options);
}

TEST_CASE("an empty group, zone or path is refused with its place") {
  test::ScratchDir scratch;
  const std::string file = scratch.path() / "locksmithd.toml";
  for (const std::string name : {"group", "zone", "state-dir", "machine-id-file", "boot-id-file"}) {
    INFO(name);
    const auto by_flag = parse({"--" + name + "="});
    CHECK(by_flag.exit_code == 1);
    CHECK(by_flag.text.starts_with("locksmithd: --" + name + ": "));
    std::ofstream(file) << name << " = \"\"\n";
    const auto by_file = parse({"--config", file});
    CHECK(by_file.text.starts_with("locksmithd: " + file + ":1: " + name + ": "));
  }
}
