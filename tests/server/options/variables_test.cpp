/// Options from CONCLAVED_* variables, and the rules for zones, roles and the root user.
#include <fstream>
#include <sstream>

#include "conclave/command_line/settings.hpp"
#include "conclave/options/options.hpp"
#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"

using namespace conclave;
using namespace conclave::options;
using Catch::Matchers::StartsWith;

namespace {

using Texts = std::vector<std::string>;

Parsed parse_in(const Texts& environment, const Texts& arguments = {}) { return parse_options(arguments, "9.9", environment); }

Options options_in(const Texts& environment, const Texts& arguments = {}) {
  const Parsed parsed = parse_in(environment, arguments);
  INFO(parsed.output);
  REQUIRE(parsed.options.has_value());
  return *parsed.options;
}

std::string error_in(const Texts& environment, const Texts& arguments = {}) {
  const Parsed parsed = parse_in(environment, arguments);
  CHECK(parsed.exit_code == 2);
  return parsed.output.substr(parsed.output.find(' ') + 1);
}

}  // namespace

TEST_CASE("every option of the table has a variable that acts as its flag") {
  std::istringstream table(parse_in({}, {"--list-options"}).output);
  int options = 0;
  for (std::string group, name, rest;
       std::getline(table, group, '\t') && std::getline(table, name, '\t') && std::getline(table, rest);) {
    if (name == "check" || name == "doctor" || name == "formats") continue;
    CAPTURE(name);
    ++options;
    const std::string variable = command_line::variable_name("CONCLAVED_", name);
    const Parsed by_flag = parse_in({}, {"--" + name + "=?"});
    const Parsed by_variable = parse_in({variable + "=?"});
    CHECK(by_variable.warnings.empty());
    CHECK(by_variable.exit_code == by_flag.exit_code);
    if (by_flag.exit_code != 0) CHECK(by_variable.output == "conclaved: " + variable + ": " + by_flag.output.substr(11));
  }
  CHECK(options > 50);
}

TEST_CASE("a flag wins over its variable, and a variable over the file") {
  const test::ScratchDir dir;
  const std::string file = (dir.path() / "conclaved.toml").string();
  std::ofstream(file) << "name = 'file'\nzone = 'file'\ndata-dir = 'file'\nrealtime = true\n";
  const Options options = options_in({"CONCLAVED_CONFIG=" + file, "CONCLAVED_NAME=variable", "CONCLAVED_ZONE=variable",
                                      "CONCLAVED_DATA_DIR=", "CONCLAVED_REALTIME=false", "CONCLAVED_LOG_LEVEL=loud"},
                                     {"--name", "flag", "--log-level", "debug"});
  CHECK(options.name == "flag");
  CHECK(options.zone == "variable");
  CHECK(options.data_dir == "file");
  CHECK_FALSE(options.realtime);
  CHECK(options_in({"CONCLAVED_REALTIME=1"}).realtime);
  CHECK_FALSE(options_in({"CONCLAVED_REALTIME=true"}, {"--realtime=false"}).realtime);
}

TEST_CASE("a variable keeps brackets and equal signs, and loses line ends") {
  const Options options = options_in({"CONCLAVED_NAME=a\r\n", "CONCLAVED_MEMBERS=a=[::1]:7401,b=[::1]:7411\n",
                                      "CONCLAVED_LISTEN_CLIENT=[::1]:7400", "CONCLAVED_ZONE=\n"});
  CHECK(options.initial_cluster == std::vector<InitialMember>{{"a", "[::1]:7401"}, {"b", "[::1]:7411"}});
  CHECK(options.listen_client == "[::1]:7400");
  CHECK(options.zone.empty());
}

TEST_CASE("an error names every variable that has a part in it") {
  CHECK_THAT(error_in({"CONCLAVED_QUOTA_BYTES=2GB"}), StartsWith("CONCLAVED_QUOTA_BYTES: --quota-bytes: '2GB' is invalid"));
  CHECK_THAT(error_in({"CONCLAVED_REPLICA=true", "CONCLAVED_STANDBY=true", "CONCLAVED_ZONE=a"}),
             StartsWith("CONCLAVED_REPLICA, CONCLAVED_STANDBY: --replica cannot be combined with --standby"));
  CHECK_THAT(error_in({"CONCLAVED_AS_ETCD=maybe"}), StartsWith("CONCLAVED_AS_ETCD: 'maybe' is invalid"));
  CHECK(parse_in({"CONCLAVED_QUOTA_BYTES=2GB"}, {"--version"}).output == "conclaved 9.9\n");
}

TEST_CASE("a variable that sets no option causes a warning without its value") {
  const auto warning = [](const std::string& entry) {
    const Parsed parsed = parse_in({entry, "CONCLAVED=/usr/bin/conclaved", "CONCLAVE_NAME=other", "CONCLAVED_EMPTY="});
    REQUIRE(parsed.options.has_value());
    CHECK(parsed.options->name == "default");
    CHECK_FALSE((parsed.options->check || parsed.options->doctor || parsed.options->formats));
    REQUIRE(parsed.warnings.size() == 1);
    return parsed.warnings.front();
  };
  const std::string unknown = " is ignored: there is no such option; ";
  CHECK(warning("CONCLAVED_DATADIR=/d") == "CONCLAVED_DATADIR" + unknown + "the nearest name is CONCLAVED_DATA_DIR");
  CHECK(warning("CONCLAVED_name=n") == "CONCLAVED_name" + unknown + "the nearest name is CONCLAVED_NAME");
  CHECK(warning("CONCLAVED_ROOT_PASSWORD=secret") ==
        "CONCLAVED_ROOT_PASSWORD" + unknown + "the nearest name is CONCLAVED_ROOT_PASSWORD_FILE");
  for (const std::string name : {"PORT", "SERVICE_HOST", "SERVICE_PORT_CLIENT", "PORT_7400_TCP_ADDR", "PEERS_PORT"})
    CHECK(warning("CONCLAVED_" + name + "=tcp://127.0.0.1:7400").find("enableServiceLinks") != std::string::npos);
  for (const std::string name : {"CHECK", "DOCTOR", "FORMATS", "VERSION", "HELP"})
    CHECK(warning("CONCLAVED_" + name + "=true").find("only taken as a flag") != std::string::npos);
}

TEST_CASE("with --as-etcd variables set what etcd's own options do not") {
  CHECK_FALSE(options_in({"CONCLAVED_AS_ETCD=false"}).as_etcd);
  const Texts environment = {"CONCLAVED_AS_ETCD=true", "ETCD_NAME=e",          "CONCLAVED_NAME=c",
                             "CONCLAVED_ZONE=a",       "CONCLAVED_REALTIME=1", "CONCLAVED_QUOTA_BYTES=1GiB"};
  const Options options = options_in(environment);
  CHECK(options.as_etcd);
  CHECK(options.name == "e");
  CHECK(options.zone == "a");
  CHECK(options.realtime);
  CHECK(options.quota_bytes == 1U << 30U);
  CHECK(parse_in(environment).warnings == Texts{"CONCLAVED_NAME is ignored: ETCD_NAME takes precedence"});
  const Options flagged = options_in(environment, {"--zone", "b", "--quota-backend-bytes", "2097152"});
  CHECK(flagged.zone == "b");
  CHECK(flagged.quota_bytes == 2097152);
  CHECK(error_in({"CONCLAVED_DATA_DIR=/d"}, {"--as-etcd"}) ==
        "CONCLAVED_DATA_DIR cannot be combined with --as-etcd; set ETCD_DATA_DIR\n");
  CHECK_THAT(error_in({"CONCLAVED_CONFIG=/f"}, {"--as-etcd"}), StartsWith("CONCLAVED_CONFIG cannot be combined"));
  CHECK_THAT(error_in({"CONCLAVED_ZONE=a/b"}, {"--as-etcd"}), StartsWith("CONCLAVED_ZONE: --zone: 'a/b' is invalid"));
  CHECK_THAT(error_in({"CONCLAVED_LISTEN_HTTP=h:1"}, {"--as-etcd"}), StartsWith("CONCLAVED_LISTEN_HTTP: --listen-http cannot"));
}

TEST_CASE("a zone is a label value of Kubernetes, and a Node's name needs no escaping") {
  for (const std::string& zone : Texts{"1", "eu-west-1a", "A_b.c", std::string(63, 'z')})
    CHECK(options_in({}, {"--zone", zone}).zone == zone);
  for (const std::string& zone : Texts{"", "a b", "a/b", "a-", "_a", "\xC3\xA9", std::string(64, 'z')})
    CHECK_THAT(error_in({}, {"--zone=" + zone}), StartsWith("--zone: '" + zone + "' is invalid"));
  CHECK(options_in({}, {"--kubernetes-node", "node-1.example"}).kubernetes_node == "node-1.example");
  for (const std::string node : {"$(NODE)", "a/b", "..", "a?b"})
    CHECK_THAT(error_in({}, {"--kubernetes-node", node}), StartsWith("--kubernetes-node: '" + node + "' is invalid"));
}

TEST_CASE("a replica and a member that never leads need other members") {
  CHECK_THAT(error_in({}, {"--replica"}), StartsWith("--replica requires --members or --join ENDPOINT"));
  CHECK_THAT(error_in({}, {"--replica", "--initial-cluster", "default=h:1,b=h:2"}), StartsWith("--replica requires"));
  CHECK(options_in({}, {"--replica", "--never-lead", "--join", "h:1"}).replica);
  CHECK_THAT(error_in({}, {"--never-lead"}), StartsWith("--never-lead needs another member"));
  CHECK_THAT(error_in({}, {"--never-lead", "--members", "default=h:1"}), StartsWith("--never-lead needs another member"));
  CHECK(options_in({}, {"--never-lead", "--members", "default=h:1,b=h:2"}).never_lead);
}

TEST_CASE("root's password file is the default login for joining, but not for another user or a discovery service") {
  const auto login = [](const Texts& arguments) {
    const Options options = options_in({"CONCLAVED_ROOT_PASSWORD_FILE=r"}, arguments);
    return options.join_user + ":" + options.join_password_file;
  };
  CHECK(login({}) == "root:r");
  CHECK(login({"--join-user", "root"}) == "root:r");
  CHECK(login({"--join-password-file", "j"}) == "root:j");
  CHECK(login({"--join-user", "ann"}) == "ann:");
  CHECK(login({"--discovery", "conclave://h:1/token"}) == ":");
}
