#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>

#include <fstream>

#include "conclave/options/options.hpp"
#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"
#include "etcd_flags.hpp"

using namespace conclave;
using namespace conclave::options;

namespace {

using Texts = std::vector<std::string>;

Parsed parse_line(const std::string& line, const Texts& environment = {}) {
  const Texts words = absl::StrSplit(line, ' ', absl::SkipEmpty());
  return parse_options(words, "9.9", environment);
}

Options as_etcd(const std::string& line, const Texts& environment = {}) {
  const Parsed parsed = parse_line("--as-etcd " + line, environment);
  INFO(parsed.output);
  REQUIRE(parsed.options.has_value());
  return *parsed.options;
}

std::string warnings_of(const std::string& line, const Texts& environment = {}) {
  const Parsed parsed = parse_line("--as-etcd " + line, environment);
  INFO(parsed.output);
  REQUIRE(parsed.options.has_value());
  return absl::StrJoin(parsed.warnings, "\n");
}

void check_mentions(const std::string& text, const std::string& part) {
  INFO(text << "\nshould contain: " << part);
  CHECK(text.find(part) != std::string::npos);
}

void check_refused(const std::string& line, const std::string& error, const Texts& environment = {}) {
  INFO(line);
  const Parsed parsed = parse_line(line, environment);
  CHECK(parsed.exit_code == 2);
  check_mentions(parsed.output, error);
}

/// Writes a file, and returns the flag that names it.
std::string config_flag(const test::ScratchDir& folder, const std::string& text) {
  const std::string path = (std::filesystem::path(folder.path()) / "etcd.yml").string();
  std::ofstream(path) << text;
  return "--config-file=" + path;
}

const std::string yaml_with_tls = "listen-client-urls: https://h:1\nclient-transport-security:\n  cert-file: c\n  key-file: k\n";
const std::string https_clients = " --listen-client-urls=https://h:1 --cert-file=c --key-file=k ";
const std::string https_peers = " --listen-peer-urls=https://h:2 --peer-cert-file=c --peer-key-file=k --peer-trusted-ca-file=ca ";

}  // namespace

TEST_CASE("--as-etcd alone has etcd's defaults, and no further port") {
  const Options options = as_etcd("");
  CHECK(options.data_dir == "default.etcd");
  CHECK(options.listen_http == "127.0.0.1:2379");
  CHECK(options.advertise_http == "localhost:2379");
  CHECK(options.listen_peer == "127.0.0.1:2380");
  CHECK(options.initial_cluster == std::vector<InitialMember>{{"default", "localhost:2380"}});
  CHECK(options.cluster_token == "etcd-cluster");
  CHECK(options.listen_client.empty());
  CHECK(options.history_retention == Duration());
  CHECK(options.log_format == LogFormat::json);
  CHECK(warnings_of("").empty());
  CHECK(as_etcd("--name n1").data_dir == "n1.etcd");
}

TEST_CASE("native clients are sent to the advertised client URL") {
  const std::string mixed = https_clients + "--listen-client-urls http://h:1,https://h:2 ";
  const auto check = [](const std::string& line, const std::string& address, bool tls) {
    INFO(line);
    CHECK(as_etcd(line).advertise_client == address);
    CHECK(advertises_tls(as_etcd(line)) == tls);
  };
  check("", "localhost:2379", false);
  check(https_clients + "--advertise-client-urls https://[::1]:3", "[::1]:3", true);
  check(mixed, "h:2", true);
  check(mixed + "--advertise-client-urls http://a:1", "a:1", false);
  check(mixed + "--advertise-client-urls http://a:1 --listen-client h:7", "h:7", true);
  check("--advertise-client proxy:7", "proxy:7", false);
  check("--listen-client-urls http://h:1 --listen-client-http-urls http://h:2", "h:1", false);
  check("--listen-client-urls http://h:1 --advertise-client-urls http://0.0.0.0:1", "h:1", false);
  check("--listen-client-urls http://0.0.0.0:1 --advertise-client-urls http://0.0.0.0:1 --listen-peer-urls http://p:2", "p:1",
        false);
  check("--listen-client-urls unix:///run/a", "unix:///run/a", false);
  check(https_clients + "--listen-client-urls unixs://a:0", "unix://a:0", true);
  CHECK(warnings_of("--listen-client-urls http://[::1]:1").empty());
}

TEST_CASE("--force-new-cluster is taken from a flag, a variable or the file") {
  const test::ScratchDir folder;
  CHECK_FALSE(as_etcd("").force_new_cluster);
  CHECK_FALSE(as_etcd("--force-new-cluster=false").force_new_cluster);
  CHECK(as_etcd("--force-new-cluster").force_new_cluster);
  CHECK(as_etcd("", {"ETCD_FORCE_NEW_CLUSTER=1"}).force_new_cluster);
  CHECK(as_etcd(config_flag(folder, "force-new-cluster: yes\n")).force_new_cluster);
  check_refused("--force-new-cluster", "conclavectl recover");
}

TEST_CASE("etcd's flags have Go's syntax and units") {
  const Options options = as_etcd(
      "-name first --name=n1 -heartbeat-interval=250 --election-timeout 2500 --quota-backend-bytes 0x200000000 -debug=F "
      "--snapshot-count=5000 --max-txn-ops 1024 --max-request-bytes 10485760 --log-level warn --cert-file= "
      "--experimental-watch-progress-notify-interval=1.5s --auto-compaction-retention 8 --logger=capnslog");
  CHECK(options.name == "n1");
  CHECK(options.heartbeat_interval == milliseconds(250));
  CHECK(options.election_timeout == milliseconds(2500));
  CHECK(options.quota_bytes == 8ULL << 30);
  CHECK(options.history_bytes == 8ULL << 30);
  CHECK(options.snapshot_entries == 5000);
  CHECK(options.max_txn_ops == 1024);
  CHECK(options.max_request_bytes == 10 << 20);
  CHECK(options.log_level == LogLevel::warning);
  CHECK(options.log_format == LogFormat::text);
  CHECK(options.watch_progress_interval == milliseconds(1500));
  CHECK(options.history_retention == std::chrono::hours(8));
  CHECK(as_etcd("--auto-compaction-retention 30m").history_retention == std::chrono::minutes(30));
  CHECK(as_etcd("--auto-compaction-mode revision --auto-compaction-retention 1000").history_retention == std::chrono::days(365));
  CHECK(as_etcd("--quota-backend-bytes 0").quota_bytes == 2ULL << 30);
  CHECK(as_etcd("--quota-backend-bytes -1").quota_bytes == 1ULL << 40);
  CHECK(as_etcd("-debug").log_level == LogLevel::debug);
  CHECK(parse_line("--as-etcd -version").output == "etcd Version: 3.6.14\nconclaved 9.9\n");
}

TEST_CASE("ETCD_ variables set options, but not one that a flag sets") {
  CHECK(as_etcd("", {"ETCD_NAME=a", "ETCD_DATA_DIR=/a=b", "ETCD_CERT_FILE=", "ETCDCTL_API=3"}).data_dir == "/a=b");
  CHECK(as_etcd("", {"ETCD_EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL=5s"}).watch_progress_interval == seconds(5));
  check_refused("--as-etcd --name b", "ETCD_NAME conflicts with --name", {"ETCD_NAME=a"});
  check_refused("--as-etcd", "ETCD_ELECTION_TIMEOUT: '1s' is invalid", {"ETCD_ELECTION_TIMEOUT=1s"});
  CHECK(warnings_of("", {"ETCD_NAEM=a"}) == "ETCD_NAEM is ignored: etcd has no such option");
}

TEST_CASE("no option of etcd without a counterpart passes in silence") {
  for (const EtcdFlag& flag : etcd_flags()) {
    const std::string name = "--" + std::string(flag.name);
    const std::string given = name + (flag.native == "true" ? "=false" : flag.is_switch ? "" : "=secret");
    if (flag.treatment == EtcdFlag::Treatment::refused) check_refused("--as-etcd " + given, name + ": not supported: ");
    if (flag.treatment != EtcdFlag::Treatment::ignored) continue;
    CHECK(warnings_of(given) == name + " is ignored: " + std::string(flag.reason));
  }
  CHECK(warnings_of("--pre-vote --force-new-cluster=false --proxy off --auth-token simple").empty());
  check_mentions(warnings_of("--max-request-bytes 33554432"), "outside of conclave's range; using 10485760");
  check_mentions(warnings_of("--auto-compaction-mode revision --auto-compaction-retention 1000"), "does not compact by revisions");
  check_mentions(warnings_of("--auth-token-ttl 300"), "--auth-token-ttl is ignored");
  check_mentions(warnings_of("--tls-min-version TLS1.3"), "--tls-min-version is ignored: no URL is https");
}

TEST_CASE("what would be less protected than in etcd is refused") {
  const auto [line, error] = GENERATE(table<std::string, std::string>({
      {"--listen-client-urls http://h:1,https://h:2", "--cert-file: is required"},
      {"--listen-peer-urls https://h:1", "--peer-cert-file: is required"},
      {https_clients + "--client-cert-auth", "--trusted-ca-file is required"},
      {https_clients + "--client-cert-allowed-hostname a", "requires --client-cert-auth"},
      {https_clients + "--advertise-client-urls http://h:1", "has no https URL"},
      {https_clients + "--listen-client-urls https://h:1,http://h:1", "listed twice"},
      {https_peers + "--listen-peer-urls https://h:2,http://h:3", "mixes http and https"},
      {https_peers + "--initial-advertise-peer-urls http://h:2", "must have the scheme"},
      {"--initial-cluster default=http://localhost:2380,b=https://h:2", "must have the scheme"},
      {"--cert-file c --key-file k --listen-client h:1", "--listen-client would have no TLS"},
      {"--listen-metrics-urls https://h:3", "https is not supported"},
      {"--listen-client-http-urls http://h:3 --enable-grpc-gateway=false", "whole API"},
      {"--host-whitelist a.example", "--host-whitelist: not supported"},
      {"--auth-token-ttl 60", "--auth-token-ttl: not supported"},
      {"--bcrypt-cost 14", "--bcrypt-cost: not supported"},
  }));
  check_refused("--as-etcd " + line, error);
}

TEST_CASE("a wrong option of etcd is refused by name") {
  const auto [line, error] = GENERATE(table<std::string, std::string>({
      {"--colour red", "unknown option '--colour'"},
      {"--name", "--name requires a value"},
      {"--client-cert-auth true", "unexpected argument 'true'"},
      {"--client-cert-auth=yes", "'yes' is invalid"},
      {"--listen-client-urls h:1", "expected http://HOST:PORT"},
      {"--listen-client-urls http://h:1/path", "expected http://HOST:PORT"},
      {"--listen-client-urls ,", "--listen-client-urls: ',' is invalid"},
      {"--listen-peer-urls unix://etcd.sock:0", "Unix sockets"},
      {"--listen-client-urls http://0.0.0.0:1", "--advertise-client-urls: is required"},
      {"--initial-cluster http://h:1", "expected NAME=URL"},
      {"--initial-cluster-state old", "new or existing"},
      {"--max-txn-ops -1", "a whole number"},
      {"--auto-compaction-retention soon", "a number of hours"},
      {"--listen-http h:1", "use --listen-client-urls"},
      {"--quota-bytes 1GiB --quota-backend-bytes 1", "conflicts with --quota-bytes"},
      {"--config c.toml", "--config cannot be combined"},
  }));
  check_refused("--as-etcd " + line, error);
}

TEST_CASE("the scheme of each URL decides about its TLS") {
  const Options mixed = as_etcd(https_clients +
                                "--listen-client-urls http://localhost:1,https://[::1]:2,https://h:3 "
                                "--advertise-client-urls http://a:1,https://b:2 --listen-metrics-urls http://h:4,http://h:5");
  CHECK(mixed.listen_http == "[::1]:2");
  CHECK(mixed.more_http == Texts{"h:3"});
  CHECK(mixed.plain_http == Texts{"127.0.0.1:1"});
  CHECK(mixed.advertise_http == "b:2");
  CHECK(mixed.listen_metrics == "h:4");
  CHECK(mixed.more_metrics == Texts{"h:5"});

  const std::string unused = "--cert-file c --key-file k --peer-cert-file c --peer-key-file k";
  CHECK(as_etcd(unused).client_tls.cert_file.empty());
  CHECK(as_etcd(unused).peer_tls.cert_file.empty());
  check_mentions(warnings_of(unused), "--cert-file is ignored: no client URL is https");
  check_mentions(warnings_of(unused), "--peer-key-file is ignored: no peer URL is https");
}

TEST_CASE("as in etcd, an authority alone demands a certificate, and only --client-cert-auth logs its owner in") {
  CHECK_FALSE(as_etcd(https_clients).client_cert_auth);
  const Options authority = as_etcd(https_clients + "--trusted-ca-file ca --client-cert-auth=false");
  CHECK(authority.client_cert_auth);
  CHECK(authority.client_tls.rules.user == CertificateUser::none);
  CHECK(as_etcd(https_clients + "--trusted-ca-file ca --client-cert-auth").client_tls.rules.user ==
        CertificateUser::last_common_name);
}

TEST_CASE("etcd's initial cluster bootstraps, joins or restores") {
  const std::string list = "--name b --initial-cluster a=http://a:2,b=http://b:2,a=http://a:1";
  const std::vector<InitialMember> both = {{"a", "a:1"}, {"b", "b:2"}};
  CHECK(as_etcd(list).initial_cluster == both);
  CHECK(as_etcd(list).mode == StartMode::initial_cluster);
  CHECK(as_etcd(list + " --restore-from f").mode == StartMode::members);
  CHECK(as_etcd("--restore-from f").initial_cluster == std::vector<InitialMember>{{"default", "localhost:2380"}});
  CHECK(as_etcd(list + " --join h:1").join_endpoints == Texts{"h:1"});
  CHECK(as_etcd("--initial-cluster-token a/b").cluster_token != as_etcd("--initial-cluster-token a/c").cluster_token);

  const Options joiner = as_etcd(list + ",=http://unstarted:2 --initial-cluster-state existing");
  CHECK(joiner.mode == StartMode::etcd_existing);
  CHECK(joiner.advertise_peer == "b:2");
  CHECK(joiner.initial_cluster == std::vector<InitialMember>{{"a", "a:1"}});
}

TEST_CASE("a member of an existing cluster without data and without peers does not start a new one") {
  const test::ScratchDir dir;
  const std::string line = "--initial-cluster-state existing --data-dir " + dir.path().string();
  check_refused("--as-etcd " + line, "'existing' requires the other members");
  std::ofstream(dir.path() / "IDENTITY") << "of a member";
  CHECK(as_etcd(line).mode == StartMode::alone);
}

TEST_CASE("conclaved's own options stay usable beside etcd's") {
  const Options options = as_etcd("--listen-client 127.0.0.1:7400 -backup-to=/b --realtime --history-retention 2h");
  CHECK(options.listen_client == "127.0.0.1:7400");
  CHECK(options.backup_to == "/b");
  CHECK(options.realtime);
  CHECK(options.history_retention == std::chrono::hours(2));
}

TEST_CASE("without --as-etcd an option of etcd is refused with its counterpart, and a variable causes a warning") {
  check_refused("--listen-client-urls http://h:1",
                "--listen-client-urls is an option of etcd; use --listen-http, or add --as-etcd");
  check_refused("--name a --snapshot-count=5", "use --snapshot-entries");
  check_refused("-data-dir d", "use --data-dir");
  check_refused("--wal-dir d", "without a counterpart: the log is kept in --data-dir");
  check_refused("--heartbeat-interval 100", "write 100ms");
  check_refused("--initial-cluster default=https://h:1", "require --peer-cert-file");
  check_refused("--as-etcd=true", "takes no value");
  const Parsed parsed = parse_line("", {"ETCD_NAME=a", "ETCD_SERVICE_HOST=h", "ETCDCTL_API=3"});
  CHECK(parsed.options.value().name == "default");
  CHECK(parsed.warnings == Texts{"ETCD_NAME is ignored: conclaved reads etcd's variables only with --as-etcd"});
}

TEST_CASE("a slip in etcd's file that would drop a setting stops the start, and is named by its line") {
  const test::ScratchDir folder;
  const auto check = [&](const std::string& lines, const std::string& error) {
    CAPTURE(lines);
    for (const char* const end : {"", "\n", "\n\n# the end\n"})
      check_refused("--as-etcd " + config_flag(folder, yaml_with_tls + lines + end), "etcd.yml:" + error);
  };
  for (const char* const line :
       {"  trusted-ca-file:ca", "    trusted-ca-file:ca", "data-dir:d", "data-dir=d", "data-dir d", "data-dir:d\nname: a"})
    check(line, "5: expected lines of the form");
  // At the very end of a file the parser refuses these itself, in its own words.
  for (const char* const line : {"  client-cert-auth", "name=a", "name:a", "--name a"}) check(line, "5: ");
  check("initial-cluster-token: 'shop\ndata-dir: d", "5: the value has a quote that is never closed");
  check("data-dir: \"d", "5: the value has a quote that is never closed");
  check("initial-cluster-token: 'shop\ndata-dir: d'", "6: this setting would be ignored");
  check("---\ndata-dir: d", "6: this setting would be ignored");
  check("tls:\n  trusted-ca-file: ca", "6: this setting would be ignored");
  check("  trusted_ca_file: ca", "5: client-transport-security has no setting 'trusted_ca_file'");
  check("allowed-cn: [ann]", "5: unknown setting 'allowed-cn'");
  check("peer-transport-securty: {cert-file: c}", "5: unknown setting");
  check("  client-cert-auth: true\nclient-cert-auth: false", "6: client-cert-auth contradicts");
  check("discovery-config:\n  client:\n    endpoints: [h:1]", "5: discovery-config: not supported");
  check_mentions(warnings_of(config_flag(folder, "data-dir: a\ndata-dir: b")), "etcd.yml:1: data-dir is ignored");
}

TEST_CASE("an unknown key in etcd's file is only a warning if no protection is lost with it") {
  const test::ScratchDir folder;
  for (const char* const lines :
       {"  ca-file: ca\n  trusted-ca-file: ca", "  comment: renewed in May", "  insecure-skip-verify: false",
        "security-contact: ann", "$schema: etcd.json", "shared-security: &s\n  auto-tls: false\npeer-transport-security: *s",
        "discovery-config: {token: t}\ninitial-cluster: default=http://localhost:2380"}) {
    CAPTURE(lines);
    check_mentions(warnings_of(config_flag(folder, yaml_with_tls + lines)), "etcd.yml:5: ");
  }
  for (const char* const lines :
       {"  ca-file: ca", "  ca-file: ca\npeer-transport-security: {trusted-ca-file: ca}",
        "  alowed-cn: [ann]\n  trusted-ca-file: ca", "  client_cert_auth: true", "  more: {crl-file: c}"}) {
    CAPTURE(lines);
    check_refused("--as-etcd " + config_flag(folder, yaml_with_tls + lines), "etcd.yml:5: ");
  }
}

TEST_CASE("etcd's file may have any letter case, line ends and form of numbers") {
  const test::ScratchDir folder;
  const auto read = [&](const std::string& text) { return as_etcd(config_flag(folder, text)); };
  const Options secure = read(yaml_with_tls + "  trusted-CA-file: CA\n  allowed-CN: [Ann]\n  ca-file:\n");
  CHECK(secure.client_cert_auth);
  CHECK(secure.client_tls.rules.allowed_common_names == Texts{"Ann"});
  for (const char* const text : {"# comment\rname: a\rData-Dir: 1_0\r", "{\n\"name\":\"a\",\n\"data-dir\":\"1_0\"\n}",
                                 "---\ndata-dir : 1_0\ndiscovery-config: {token: ''}\nwal-dir:\n---\n",
                                 "shared: &s\n  auto-tls: false\npeer-transport-security: *s\ndata-dir:\n  1_0"})
    CHECK(read(text).data_dir == "1_0");
  for (const std::string number : {"8_589_934_592", "8.589934592e+09", "+8589934592", "0x200000000"})
    CHECK(read("quota-backend-bytes: " + number).quota_bytes == 8'589'934'592);
  check_refused("--as-etcd " + config_flag(folder, "snapshot-count: 1000.5"), "expected a whole number");
}

TEST_CASE("an advertised IPv6 address that no listener serves is named at the start") {
  const std::string flags = "--initial-advertise-peer-urls=http://[::1]:2 --listen-peer-urls=";
  check_mentions(warnings_of(flags + "http://0.0.0.0:2"), "[::1]:2, but listens on 0.0.0.0:2, which accepts only IPv4");
  for (const char* const urls : {"http://[::]:2", "http://h:2", "http://0.0.0.0:2,http://[::1]:2"})
    CHECK(warnings_of(flags + urls).empty());
}
