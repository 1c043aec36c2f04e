#include <unistd.h>

#include <fstream>
#include <iterator>
#include <regex>
#include <set>

#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"
#include "park.hpp"

namespace conclave::test {
namespace {

/// The variables of this program's flags that a text names.
std::set<std::string> variables_in(const std::string& text) {
  static const std::regex variable("CONCLAVE_[A-Z_]+");
  std::set<std::string> names;
  for (std::sregex_iterator found(text.begin(), text.end(), variable), end; found != end; ++found) names.insert(found->str());
  return names;
}

}  // namespace

TEST_CASE("settings of a service count however they were saved, and a line that cannot be read is named") {
  const ScratchDir directory;
  const auto ran = [&](const std::string& text, std::vector<std::string> words) {
    const std::string path = (directory.path() / "settings").string();
    std::ofstream(path, std::ios::binary) << text;
    words.insert(words.begin(), {program("conclave-scheduler"), "--environment-file", path});
    return run(words, "");
  };
  const Ran windows =
      ran("\xEF\xBB\xBF# settings\r\nexport CONCLAVE_ENDPOINTS=127.0.0.1:1\r\nexport GLOBAL_FLAGS=\"--timeout 0.2\"\r\n", {"list"});
  CHECK(windows.code == 1);
  CHECK(windows.err.find("127.0.0.1:1:") != std::string::npos);
  const Ran flags = ran("export AGENT_FLAGS='--label \"rack=a b\"\n--slots many'\n", {"agent"});
  CHECK(flags.code == 2);
  CHECK(flags.err.find("many") != std::string::npos);
  const Ran others = ran("export CONCLAVE_ENDPOINTS=127.0.0.1:1\nexport AGENT_FLAGS='--slots many'\n",
                         {"--timeout", "0.2", "submit", "--", "agent"});
  CHECK(others.err.find("many") == std::string::npos);
  const Ran wrong = ran("\nCONCLAVE_ENDPOINTS 127.0.0.1:1\n", {"list"});
  CHECK(wrong.code == 2);
  CHECK(wrong.err.find("settings:2: expected NAME=VALUE") != std::string::npos);
  CHECK(ran("ENDPOINTS=127.0.0.1:1\n", {"list"}).err.find("rename it to CONCLAVE_ENDPOINTS") != std::string::npos);
  const Ran escaped = ran(R"(export AGENT_FLAGS='--slots "a\"b c\.d"\ e')", {"agent"});
  CHECK(escaped.err.find(R"('a"b c\.d e')") != std::string::npos);
  const std::string shared = "set -a\nhttps_proxy=http://127.0.0.1:1\nAPI_FLAGS=--listen $HOST\n";
  const Ran agent = ran(shared, {"agent", "--help"});
  CHECK(agent.code == 0);
  CHECK(agent.err.find("settings:3: API_FLAGS: only a shell") != std::string::npos);
  CHECK(ran(shared, {"api", "--help"}).code == 2);
}

TEST_CASE("a flag overrides a variable, and a variable overrides the environment file") {
  const ScratchDir directory;
  const std::string path = (directory.path() / "settings").string();
  // Invalid endpoints are named in the error before anything is contacted.
  std::ofstream(path) << "CONCLAVE_ENDPOINTS=from/file\nTIMEOUT=of another program\n";
  const auto error = [&](const std::string& variable, const std::vector<std::string>& flags) {
    std::vector<std::string> words{"/usr/bin/env", variable, program("conclave-scheduler"), "--environment-file", path, "list"};
    words.insert(words.end(), flags.begin(), flags.end());
    return run(words).err;
  };
  CHECK(error("OTHER=1", {}).find("'from/file'") != std::string::npos);
  CHECK(error("CONCLAVE_ENDPOINTS=from/variable", {}).find("'from/variable'") != std::string::npos);
  CHECK(error("CONCLAVE_ENDPOINTS=from/variable", {"--endpoints", "from/flag"}).find("'from/flag'") != std::string::npos);
}

TEST_CASE("every variable that the help or the manual page names may stand in the settings of a service") {
  std::ifstream file(CONCLAVE_TEST_DIR "/../../../../examples/scheduler/man/conclave-scheduler.1");
  const std::string page{std::istreambuf_iterator<char>(file), {}};
  const std::size_t of_runs = page.find("\n.SH \"JOB ENVIRONMENT\"\n");  // what runs get is no setting
  REQUIRE(of_runs != std::string::npos);
  const std::string section = page.substr(0, of_runs).substr(page.find("\n.SH ENVIRONMENT\n"));
  const std::set<std::string> names = variables_in(run({program("conclave-scheduler"), "--help"}).out + section);
  CHECK(names.size() >= 4);
  const ScratchDir directory;
  const std::string path = (directory.path() / "settings").string();
  std::ofstream settings(path);
  settings << "USER=somebody\n";
  for (const std::string& name : names) settings << name << "=one\n";
  settings.close();
  const Ran ran = run({program("conclave-scheduler"), "--environment-file", path, "--version"});
  CHECK(ran.err.empty());
  CHECK(ran.code == 0);
}

TEST_CASE("settings that only root may read do not stop a service, for systemd has read them") {
  const ScratchDir directory;
  const std::string path = (directory.path() / "settings").string();
  std::ofstream(path) << "CONCLAVE_ENDPOINTS=127.0.0.1:1\n";
  std::filesystem::permissions(path, std::filesystem::perms::none);
  std::vector<std::string> words{program("conclave-scheduler"), "--environment-file", path, "--version"};
  // Root without these rights is refused like others, who might not reach the program where it was built.
  const std::string rights = "-dac_override,-dac_read_search";
  if (geteuid() == 0) words.insert(words.begin(), {"/usr/bin/setpriv", "--bounding-set", rights, "--inh-caps", rights});
  const Ran ran = run(words);
  CHECK(ran.code == 0);
  CHECK(ran.err.find("cannot read " + path + " (permission denied)") != std::string::npos);
}

}  // namespace conclave::test
