#include <algorithm>
#include <filesystem>

#include "conclave/base/address.hpp"
#include "conclave/base/duration_text.hpp"
#include "conclave/base/text.hpp"
#include "conclave/command_line/quantity.hpp"
#include "option_table.hpp"

namespace conclave::options {

namespace {

Result<void> invalid(std::string why) { return fail(Errc::invalid_argument, std::move(why)); }

/// A wildcard says where to listen, not where others connect; and a port the system chooses is not known yet.
Result<void> fill_advertised(std::string& advertised, const std::string& listen, const std::string& which) {
  if (!advertised.empty()) return {};
  const auto address = parse_address(listen, true);
  if (address.has_value() && is_wildcard(*address)) {
    return invalid("--listen-" + which + ": '" + listen + "' is a wildcard address; set --advertise-" + which +
                   " to an address that others can connect to");
  }
  advertised = listen;
  return {};
}

Result<StartMode> start_mode(const Options& options, const std::map<std::string, std::string>& given) {
  const bool has_list = given.contains("initial-cluster");
  const bool joins = given.contains("join") && given.at("join") != "false";
  const bool by_url = given.contains("discovery");
  const bool by_srv = given.contains("discovery-srv");
  if (given.contains("members")) {
    if (!has_list && !joins && !by_url && !by_srv) return StartMode::members;
    return fail(Errc::invalid_argument, "--members cannot be combined with --initial-cluster, --join, --discovery or --discovery-srv");
  }
  if (by_url || by_srv) {
    if (!has_list && !joins && by_url != by_srv) return by_url ? StartMode::discovery_url : StartMode::discovery_srv;
    return fail(Errc::invalid_argument, "use only one of --discovery, --discovery-srv, --join and --initial-cluster");
  }
  if (!joins) return has_list ? StartMode::initial_cluster : StartMode::alone;
  if (options.join_endpoints.empty()) {
    if (has_list) return StartMode::join_added;
    return fail(Errc::invalid_argument,
                "--join requires a client endpoint of the cluster, or --initial-cluster with the cluster's original members");
  }
  if (has_list) return fail(Errc::invalid_argument, "--initial-cluster cannot be combined with --join ENDPOINT");
  return StartMode::join_endpoint;
}

bool lists_itself(StartMode mode) { return mode == StartMode::members || mode == StartMode::initial_cluster; }

Result<void> fill_cluster(Options& options) {
  const auto self = std::ranges::find(options.initial_cluster, options.name, &InitialMember::name);
  if (!lists_itself(options.mode)) {
    if (self != options.initial_cluster.end())
      return invalid("--join is for new members, but " + options.name + " is in --initial-cluster; remove --join");
    if (auto filled = fill_advertised(options.advertise_peer, options.listen_peer, "peer"); !filled.has_value()) return filled;
    if (options.mode == StartMode::alone) options.initial_cluster = {{options.name, options.advertise_peer}};
    return {};
  }
  const std::string list = options.mode == StartMode::members ? "--members" : "--initial-cluster";
  if (self == options.initial_cluster.end()) {
    // Such a member only joins. One that has data may be on its way out of a cluster that shrinks.
    if (options.mode == StartMode::members && (options.standby || options.replica || !is_first_start(options.data_dir)))
      return fill_advertised(options.advertise_peer, options.listen_peer, "peer");
    return invalid_value("name", options.name, "a name in " + list + ": " + joined(options.initial_cluster, ", ", &InitialMember::name));
  }
  if (options.advertise_peer.empty()) options.advertise_peer = self->peer_address;
  // What a member was made with counts for its first start only: it may have moved since.
  if (options.advertise_peer != self->peer_address && is_first_start(options.data_dir)) {
    return invalid_value("advertise-peer", options.advertise_peer,
                         "the address of " + options.name + " in " + list + ", " + self->peer_address);
  }
  return {};
}

Result<void> check_role(const Options& options) {
  if (options.replica && options.standby)
    return invalid("--replica cannot be combined with --standby: a replica never votes, and a spare may");
  const bool adds_itself = options.mode == StartMode::members || options.mode == StartMode::join_endpoint;
  const bool discovers = options.mode == StartMode::discovery_url || options.mode == StartMode::discovery_srv;
  if (options.replica && !adds_itself) return invalid("--replica requires --members or --join ENDPOINT");
  if (options.standby && !adds_itself && !discovers) return invalid("--standby requires --members or --join ENDPOINT");
  const bool finds_others = options.mode != StartMode::alone && !lists_itself(options.mode);
  const auto is_this = [&](const InitialMember& member) { return member.name == options.name; };
  if (options.never_lead && !finds_others && std::ranges::all_of(options.initial_cluster, is_this) && is_first_start(options.data_dir))
    return invalid("--never-lead needs another member that can lead; list it in --members");
  return {};
}

/// The login for joining also goes to the cluster behind a discovery URL, which must not learn this one's password.
void fill_join_login(Options& options) {
  if (options.root_password_file.empty() || options.mode == StartMode::discovery_url) return;
  if (options.join_user.empty()) options.join_user = "root";
  if (options.join_user == "root" && options.join_password_file.empty()) options.join_password_file = options.root_password_file;
}

/// The unit's credentials exist only while it runs, so the doctor of a stopped member reads the files that they are copied from.
void use_sources_of_credentials(Options& options) {
  constexpr std::string_view copies = "/run/credentials/conclaved.service/tls_";
  std::vector<std::string*> paths{&options.root_password_file, &options.join_password_file, &options.backup_key_file};
  for (TlsPaths* tls : {&options.client_tls, &options.peer_tls})
    paths.insert(paths.end(), {&tls->cert_file, &tls->key_file, &tls->trusted_ca_file, &tls->rules.crl_file});
  for (std::string* path : paths) {
    if (std::error_code ignored; path->starts_with(copies) && !std::filesystem::exists(*path, ignored))
      path->replace(0, copies.size(), "/etc/conclave/tls/conclaved/");
  }
}

Result<void> check_recovery(Options& options) {
  const bool has_members = options.mode == StartMode::members;
  if (!options.restore_from.empty() && !has_members) return invalid("--restore-from needs --members, even for a cluster of one member");
  InitialMember& survivor = options.recover_from;
  if (survivor.name.empty() != options.recovery_id.empty()) return invalid("--recover-from and --recovery-id must be given together");
  if (survivor.name.empty()) return {};
  const auto listed = std::ranges::find(options.initial_cluster, survivor.name, &InitialMember::name);
  if (listed != options.initial_cluster.end()) survivor = *listed;
  if (survivor.name == options.name && survivor.peer_address.empty()) survivor.peer_address = options.advertise_peer;
  if (!survivor.peer_address.empty()) return {};
  return invalid_value("recover-from", survivor.name, "a name in --members, or NAME=HOST:PORT with the peer address of another member");
}

Result<void> check_http(Options& options) {
  if (!options.listen_http.empty()) return fill_advertised(options.advertise_http, options.listen_http, "http");
  if (!options.advertise_http.empty()) return invalid("--advertise-http '" + options.advertise_http + "' requires --listen-http");
  if (!options.cors.empty()) return invalid("--cors '" + options.cors.front() + "' requires --listen-http");
  return {};
}

Result<void> check_pair(const TlsPaths& paths, const std::string& prefix) {
  if (paths.cert_file.empty() != paths.key_file.empty()) {
    const bool cert = paths.cert_file.empty();
    return invalid("--" + prefix + (cert ? "cert-file" : "key-file") + " is required with --" + prefix + (cert ? "key-file" : "cert-file"));
  }
  return {};
}

/// A rule that nothing would enforce is an error.
Result<void> check_tls_rules(const Options& options) {
  const TlsRules& clients = options.client_tls.rules;
  const TlsRules& peers = options.peer_tls.rules;
  if (!clients.crl_file.empty() && (options.client_tls.cert_file.empty() || options.client_tls.trusted_ca_file.empty()))
    return invalid("--client-crl-file requires --cert-file and --trusted-ca-file");
  if (!options.client_cert_auth) {
    if (!clients.allowed_common_names.empty()) return invalid("--client-cert-allowed-cn requires --client-cert-auth");
    if (!clients.allowed_hosts.empty()) return invalid("--client-cert-allowed-hostname requires --client-cert-auth");
  }
  if (!options.client_tls.trusted_ca_file.empty() && options.client_tls.cert_file.empty())
    return invalid("--trusted-ca-file requires --cert-file: without TLS, no client can present a certificate");
  if (options.peer_tls.cert_file.empty()) {
    if (!peers.crl_file.empty()) return invalid("--peer-crl-file requires --peer-cert-file");
    if (!peers.allowed_common_names.empty()) return invalid("--peer-cert-allowed-cn requires --peer-cert-file");
    if (!peers.allowed_hosts.empty()) return invalid("--peer-cert-allowed-hostname requires --peer-cert-file");
    if (options.client_tls.cert_file.empty() && peers != TlsRules{})
      return invalid("--tls-min-version, --tls-max-version and --cipher-suites require --cert-file or --peer-cert-file");
  }
  if (peers.version_min > peers.version_max) return invalid("--tls-min-version must not be above --tls-max-version");
  const auto is_of_tls12 = [](const std::string& suite) { return suite.find("_WITH_") != std::string::npos; };
  if (peers.version_min == TlsVersion::tls1_3 && !peers.cipher_suites.empty() && std::ranges::all_of(peers.cipher_suites, is_of_tls12))
    return invalid("--cipher-suites has only suites of TLS 1.2, which --tls-min-version turns off");
  return {};
}

Result<void> check_tls(const Options& options) {
  if (auto pair = check_pair(options.client_tls, ""); !pair.has_value()) return pair;
  if (auto pair = check_pair(options.peer_tls, "peer-"); !pair.has_value()) return pair;
  const std::string missing = " is required with --client-cert-auth";
  if (options.client_cert_auth && options.client_tls.cert_file.empty()) return invalid("--cert-file" + missing);
  if (options.client_cert_auth && options.client_tls.trusted_ca_file.empty()) return invalid("--trusted-ca-file" + missing);
  // Between members TLS is always mutual, so an authority is needed on both sides.
  if (options.peer_tls.cert_file.empty() != options.peer_tls.trusted_ca_file.empty()) {
    const bool cert = options.peer_tls.cert_file.empty();
    return invalid(cert ? "--peer-cert-file is required with --peer-trusted-ca-file"
                        : "--peer-trusted-ca-file is required with --peer-cert-file");
  }
  return check_tls_rules(options);
}

}  // namespace

bool is_first_start(const std::string& data_dir) {
  std::error_code failed;
  return !std::filesystem::exists(std::filesystem::path(data_dir) / "IDENTITY", failed);
}

bool advertises_tls(const Options& options) {
  const bool is_plain_url = options.advertise_http.starts_with("http://") || options.advertise_http.starts_with("unix://");
  return !options.client_tls.cert_file.empty() && !(options.listen_client.empty() && is_plain_url);
}

bool demands_certificate_or_password(const Options& options) {
  return !options.client_tls.trusted_ca_file.empty() && !options.client_cert_auth;
}

Result<void> complete(Options& options, const std::map<std::string, std::string>& given) {
  if (auto filled = fill_advertised(options.advertise_client, options.listen_client, "client"); !filled.has_value()) return filled;
  if (auto http = check_http(options); !http.has_value()) return http;
  const auto mode = start_mode(options, given);
  if (!mode.has_value()) return fail(mode.error());
  options.mode = *mode;
  options.peer_address_given = given.contains("listen-peer") || given.contains("advertise-peer");
  for (const std::string list : {"members", "initial-cluster", "standby-members"}) {
    if (given.contains(list) && given.at(list).find("=https://") != std::string::npos && options.peer_tls.cert_file.empty())
      return invalid("--" + list + " has https URLs, which require --peer-cert-file");
  }
  if (auto role = check_role(options); !role.has_value()) return role;
  fill_join_login(options);
  if (options.doctor) use_sources_of_credentials(options);
  if (auto filled = fill_cluster(options); !filled.has_value()) return filled;
  if (auto recovery = check_recovery(options); !recovery.has_value()) return recovery;
  if (options.mode != StartMode::alone && options.advertise_peer.ends_with(":0") && is_first_start(options.data_dir))
    return invalid_value("listen-peer", options.listen_peer, "a fixed port, at which the other members find this one after a restart");
  if (options.election_timeout < 3 * options.heartbeat_interval) {
    return invalid_value("election-timeout", duration_text(options.election_timeout),
                         "at least three times --heartbeat-interval, " + duration_text(3 * options.heartbeat_interval));
  }
  return check_tls(options);
}

}  // namespace conclave::options
