#include "conclave/options/options.hpp"

#include <fstream>
#include <sstream>

#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"

using namespace conclave;
using namespace conclave::options;

namespace {

Parsed parse(std::vector<std::string> arguments) { return parse_options(arguments, "9.9"); }

std::string file_with(const test::ScratchDir& dir, const std::string& text) {
  const auto path = dir.path() / "conclaved.toml";
  std::ofstream(path) << text;
  return path.string();
}

}  // namespace

TEST_CASE("without arguments conclaved is a single member on 127.0.0.1:7400") {
  const Parsed parsed = parse({});
  REQUIRE(parsed.options.has_value());
  CHECK(parsed.options->listen_client == "127.0.0.1:7400");
  CHECK(parsed.options->advertise_client == "127.0.0.1:7400");
  CHECK(parsed.options->data_dir == "conclave.data");
  CHECK(parsed.options->initial_cluster == std::vector<InitialMember>{{"default", "127.0.0.1:7401"}});
}

TEST_CASE("a wrong value names the flag, the value and what is allowed, and exits 2") {
  struct Case {
    std::vector<std::string> arguments;
    std::string flag, value, allowed;
  };
  const std::vector<Case> cases = {
      {{"--listen-client", "7400"}, "--listen-client", "'7400'", "HOST:PORT"},
      {{"--heartbeat-interval", "100"}, "--heartbeat-interval", "'100'", "10ms to 10s"},
      {{"--election-timeout", "1h"}, "--election-timeout", "'1h'", "50ms to 1m"},
      {{"--election-timeout", "200ms"}, "--election-timeout", "'200ms'", "300ms"},
      {{"--max-request-bytes", "4MB"}, "--max-request-bytes", "'4MB'", "4KiB to 10MiB"},
      {{"--max-txn-ops", "10001"}, "--max-txn-ops", "'10001'", "128 to 10000"},
      {{"--max-txn-ops", "0"}, "--max-txn-ops", "'0'", "128 to 10000"},
      {{"--listen-peer", "h:1,,h:2"}, "--listen-peer", "'h:1,,h:2'", "HOST:PORT"},
      {{"--tls-min-version", "TLS1.1"}, "--tls-min-version", "'TLS1.1'", "TLS1.2 or TLS1.3"},
      {{"--cipher-suites", "TLS_RSA_WITH_NULL_SHA"}, "--cipher-suites", "'TLS_RSA_WITH_NULL_SHA'", "IANA names"},
      {{"--quota-bytes", "99999999999999999999"}, "--quota-bytes", "'99999999999999999999'", "1MiB to 1TiB"},
      {{"--snapshot-entries", "-1"}, "--snapshot-entries", "'-1'", "100 to 1000000000"},
      {{"--log-level", "loud"}, "--log-level", "'loud'", "debug, info, warning, error"},
      {{"--log-format", "xml"}, "--log-format", "'xml'", "text, json"},
      {{"--name", "a/b"}, "--name", "'a/b'", "1 to 253 letters"},
      {{"--initial-cluster", "n1=127.0.0.1:1,n1=127.0.0.1:2"}, "--initial-cluster", "n1=127.0.0.1:1,n1", "no name twice"},
      {{"--name", "n9", "--initial-cluster", "n1=127.0.0.1:1"}, "--name", "'n9'", "n1"},
      {{"--listen-client", "0.0.0.0:7400"}, "--listen-client", "'0.0.0.0:7400'", "--advertise-client"},
      {{"--cert-file", "c.pem"}, "--key-file", "is required with", "--cert-file"},
      {{"--listen-http", "7402"}, "--listen-http", "'7402'", "HOST:PORT"},
      {{"--listen-http", "0.0.0.0:7402"}, "--listen-http", "'0.0.0.0:7402'", "--advertise-http"},
      {{"--advertise-http", "h:1"}, "--advertise-http", "'h:1'", "--listen-http"},
      {{"--cors", "*"}, "--cors", "'*'", "--listen-http"},
      {{"--listen-http", "h:1", "--cors", "page.example"}, "--cors", "'page.example'", "http(s)://"},
      {{"--client-cert-auth"}, "--cert-file", "is required with", "--client-cert-auth"},
      {{"--peer-cert-file", "c.pem", "--peer-key-file", "k.pem"}, "--peer-trusted-ca-file", "is required with", "--peer-cert-file"},
  };
  for (const Case& wrong : cases) {
    const Parsed parsed = parse(wrong.arguments);
    INFO(parsed.output);
    CHECK_FALSE(parsed.options.has_value());
    CHECK(parsed.exit_code == 2);
    CHECK(parsed.output.find(wrong.flag) != std::string::npos);
    CHECK(parsed.output.find(wrong.value) != std::string::npos);
    CHECK(parsed.output.find(wrong.allowed) != std::string::npos);
  }
}

TEST_CASE("a TLS rule that nothing would enforce is refused") {
  const auto [flags, error] = GENERATE(table<std::vector<std::string>, std::string>({
      {{"--client-crl-file=f"}, "--client-crl-file requires"},
      {{"--trusted-ca-file=f", "--client-cert-allowed-cn=a"}, "--client-cert-allowed-cn requires --client-cert-auth"},
      {{"--trusted-ca-file=f", "--client-cert-allowed-hostname=a"}, "--client-cert-allowed-hostname requires --client-cert-auth"},
      {{"--peer-crl-file=f"}, "--peer-crl-file requires"},
      {{"--peer-cert-allowed-cn=a"}, "--peer-cert-allowed-cn requires"},
      {{"--peer-cert-allowed-hostname=a"}, "--peer-cert-allowed-hostname requires"},
      {{"--peer-cert-allowed-cn="}, "names that are not empty"},
      {{"--tls-min-version=TLS1.3", "--tls-max-version=TLS1.2"}, "must not be above"},
      {{"--tls-min-version=TLS1.3", "--cipher-suites=TLS_RSA_WITH_AES_128_GCM_SHA256"}, "only suites of TLS 1.2"},
  }));
  std::vector<std::string> arguments = flags;
  arguments.insert(arguments.end(), {"--cert-file=c", "--key-file=k"});
  const Parsed parsed = parse(arguments);
  INFO(parsed.output);
  CHECK(parsed.exit_code == 2);
  CHECK(parsed.output.find(error) != std::string::npos);
  CHECK(parse({"--tls-min-version=TLS1.3"}).output.find("require --cert-file or --peer-cert-file") != std::string::npos);
  CHECK(parse({"--trusted-ca-file=f"}).output.find("--trusted-ca-file requires --cert-file") != std::string::npos);
}

TEST_CASE("an unknown flag is refused by name with exit 2") {
  const Parsed parsed = parse({"--colour", "red"});
  CHECK(parsed.exit_code == 2);
  CHECK(parsed.output.find("--colour") != std::string::npos);
}

TEST_CASE("the TOML file has the same keys and a flag wins over it") {
  const test::ScratchDir dir;
  const std::string path =
      file_with(dir, "name = \"n2\"\nelection-timeout = \"2s\"\nsnapshot-entries = 5000\nlog-format = \"json\"\n");
  const Parsed parsed = parse({"--config", path, "--election-timeout", "3s"});
  INFO(parsed.output);
  REQUIRE(parsed.options.has_value());
  CHECK(parsed.options->name == "n2");
  CHECK(parsed.options->election_timeout == seconds(3));
  CHECK(parsed.options->snapshot_entries == 5000);
  CHECK(parsed.options->log_format == LogFormat::json);
}

TEST_CASE("a wrong key or value in the TOML file is refused by name") {
  const test::ScratchDir dir;
  CHECK(parse({"--config", file_with(dir, "colour = 1\n")}).output.find("'colour'") != std::string::npos);
  CHECK(parse({"--config", file_with(dir, "log-level = \"loud\"\n")}).output.find("--log-level: 'loud'") != std::string::npos);
  CHECK(parse({"--config", file_with(dir, "\nlog-level = \"loud\"\n")}).output.find("conclaved.toml:2: ") != std::string::npos);
  CHECK(parse({"--config", file_with(dir, "name = [1, 2]\n")}).output.find("conclaved.toml:1: name: must have one value") !=
        std::string::npos);
  CHECK(parse({"--config", file_with(dir, "cert-file = \"c.pem\"\n")}).output.find("conclaved.toml:1: --key-file") !=
        std::string::npos);
  CHECK(parse({"--config", file_with(dir, "name = \n")}).exit_code == 2);
  CHECK(parse({"--config", "/nowhere/conclaved.toml"}).exit_code == 2);
}

TEST_CASE("a member takes its peer address from the initial cluster") {
  const Parsed parsed =
      parse({"--name", "n2", "--initial-cluster", "n2=10.0.0.2:7401,n1=10.0.0.1:7401", "--listen-peer", "0.0.0.0:7401"});
  INFO(parsed.output);
  REQUIRE(parsed.options.has_value());
  CHECK(parsed.options->advertise_peer == "10.0.0.2:7401");
  CHECK(parsed.options->initial_cluster.front().name == "n1");
}

TEST_CASE("help and version exit 0, and help names every flag with its default") {
  const Parsed help = parse({"--help"});
  CHECK(help.exit_code == 0);
  for (const char* flag : {"--name",
                           "--data-dir",
                           "--listen-client",
                           "--listen-peer",
                           "--advertise-client",
                           "--advertise-peer",
                           "--initial-cluster",
                           "--cluster-token",
                           "--cert-file",
                           "--key-file",
                           "--trusted-ca-file",
                           "--client-cert-auth",
                           "--peer-cert-file",
                           "--peer-key-file",
                           "--peer-trusted-ca-file",
                           "--heartbeat-interval",
                           "--election-timeout",
                           "--snapshot-entries",
                           "--max-request-bytes",
                           "--history-retention",
                           "--history-bytes",
                           "--quota-bytes",
                           "--log-level",
                           "--log-format",
                           "--config",
                           "--version"}) {
    CHECK(help.output.find(flag) != std::string::npos);
  }
  CHECK(parse({"--version"}).output == "conclaved 9.9\n");
}

TEST_CASE("the help begins with what a first cluster needs and ends with the older ways to start") {
  std::vector<std::string> flags;
  std::istringstream help(parse({"--help"}).output);
  for (std::string line; std::getline(help, line);)
    if (line.starts_with("  -")) flags.push_back(line.substr(2, line.find(' ', 2) - 2));
  REQUIRE(flags.size() > 6);
  CHECK(std::vector(flags.begin(), flags.begin() + 3) == std::vector<std::string>{"--name", "--data-dir", "--members"});
  CHECK(std::vector(flags.end() - 5, flags.end()) ==
        std::vector<std::string>{"--initial-cluster", "--discovery", "--discovery-srv", "--recover-from", "--recovery-id"});
}

TEST_CASE("switches and --join can be set and cleared in the TOML file") {
  const test::ScratchDir dir;
  const Parsed on = parse({"--config", file_with(dir, "realtime = true\nstandby = true\njoin = \"h:1,h:2\"\n")});
  INFO(on.output);
  REQUIRE(on.options.has_value());
  CHECK(on.options->realtime);
  CHECK(on.options->standby);
  CHECK(on.options->join_endpoints == std::vector<std::string>{"h:1", "h:2"});
  const Parsed off = parse({"--config", file_with(dir, "realtime = false\njoin = false\n")});
  INFO(off.output);
  REQUIRE(off.options.has_value());
  CHECK_FALSE(off.options->realtime);
  CHECK(off.options->mode == StartMode::alone);
  for (const char* wrong :
       {"realtime = \"maybe\"\n", "realtime = \"\"\n", "join = \"\"\n", "data-dir = \"\"\n", "members = []\n"}) {
    INFO(wrong);
    CHECK(parse({"--config", file_with(dir, wrong)}).exit_code == 2);
  }
}

TEST_CASE("a default peer address does not count as given, also with etcd's flags") {
  const auto is_given = [](std::vector<std::string> arguments) { return parse(std::move(arguments)).options.value().peer_address_given; };
  CHECK_FALSE(is_given({}));
  CHECK(is_given({"--listen-peer", "127.0.0.1:7401"}));
  CHECK_FALSE(is_given({"--as-etcd"}));
  CHECK(is_given({"--as-etcd", "--listen-peer-urls", "http://localhost:2380"}));
}

TEST_CASE("the flags name one start mode") {
  const auto mode_of = [](std::vector<std::string> arguments) { return parse(std::move(arguments)).options.value().mode; };
  CHECK(mode_of({}) == StartMode::alone);
  CHECK(mode_of({"--members", "default=h:1", "--join=false"}) == StartMode::members);
  CHECK(mode_of({"--initial-cluster", "default=h:1"}) == StartMode::initial_cluster);
  CHECK(mode_of({"--join", "h:1"}) == StartMode::join_endpoint);
  CHECK(mode_of({"--join", "--initial-cluster", "n1=h:1"}) == StartMode::join_added);
  CHECK(mode_of({"--discovery", "conclave://h:1/t"}) == StartMode::discovery_url);
  CHECK(mode_of({"--discovery-srv", "example.org"}) == StartMode::discovery_srv);

  const std::vector<std::string> ways = {"--members=default=h:1", "--initial-cluster=default=h:1", "--join=h:1",
                                         "--discovery=conclave://h:1/t", "--discovery-srv=example.org"};
  for (const std::string& one : ways) {
    for (const std::string& other : ways) {
      CAPTURE(one, other);
      if (one != other) CHECK(parse({one, other}).exit_code == 2);
    }
  }
  CHECK(parse({"--join"}).output.find("--join requires a client endpoint") != std::string::npos);
  CHECK(parse({"--join", "--initial-cluster", "default=h:1"}).output.find("--join is for new members") != std::string::npos);
}

TEST_CASE("a --max-txn-ops below the minimum is raised with a warning only among etcd's flags") {
  const Parsed parsed = parse({"--as-etcd", "--max-txn-ops", "1"});
  CHECK(parsed.options.value().max_txn_ops == 128);
  CHECK(parsed.warnings.size() == 1);
  CHECK_FALSE(parse({"--max-txn-ops", "127"}).options.has_value());
  CHECK(parse({"--max-txn-ops", "128"}).warnings.empty());
}

TEST_CASE("--recover-after is off by default, and no option of a recovery needs --members") {
  CHECK(parse({"--recover-after", "0"}).options.value().recover_after == Options().recover_after);
  CHECK(parse({"--recover-after", "5m", "--members", "default=h:1"}).options.value().recover_after == seconds(300));
  CHECK(parse({"--recover-after", "5m", "--standby-members", "s=h:1"}).options.value().recover_after == seconds(300));
  CHECK(parse({"--recover-from", "default", "--recovery-id", "a"}).options.value().recover_from.peer_address == "127.0.0.1:7401");
  CHECK(parse({"--recover-from", "unknown", "--recovery-id", "a"}).exit_code == 2);
}

TEST_CASE("only a member that starts alone may leave its peer port to the system") {
  CHECK(parse({"--listen-peer", "h:0"}).options.has_value());
  CHECK(parse({"--listen-peer", "h:0", "--join", "h:1"}).output.find("a fixed port") != std::string::npos);
}

TEST_CASE("a switch may have a value on the command line, and a wrong one exits 2") {
  CHECK(parse({"--realtime"}).options.value().realtime);
  CHECK(parse({"--realtime=1"}).options.value().realtime);
  CHECK_FALSE(parse({"--realtime=no"}).options.value().realtime);
  CHECK(parse({"--realtime=maybe"}).output == "conclaved: --realtime: 'maybe' is invalid; expected true or false\n");
}

TEST_CASE("a list may end with a comma, but has no empty item") {
  CHECK(parse({"--join", "h:1,"}).options.value().join_endpoints == std::vector<std::string>{"h:1"});
  for (const char* list : {"", ",", ",h:1", "h:1,,h:2"}) {
    INFO(list);
    CHECK(parse({std::string("--join=") + list}).exit_code == 2);
    CHECK(parse({"--discovery", std::string("conclave://") + list + "/token"}).exit_code == 2);
  }
  CHECK(parse({"--listen-http", "h:1", "--cors="}).exit_code == 2);
}

TEST_CASE("only the doctor reads the sources of the unit's credentials") {
  const std::string copy = "/run/credentials/conclaved.service/tls_of-this-test";
  CHECK(parse({"--root-password-file", copy}).options.value().root_password_file == copy);
  CHECK(parse({"--root-password-file", copy, "--doctor"}).options.value().join_password_file == "/etc/conclave/tls/conclaved/of-this-test");
}
