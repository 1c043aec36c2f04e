#include <algorithm>
#include <filesystem>

#include "conclave/base/address.hpp"
#include "conclave/base/duration_text.hpp"
#include "conclave/command_line/quantity.hpp"
#include "option_table.hpp"

namespace conclave::app {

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

/// The list is the one the cluster was made with: it is what tells one cluster from another.
Result<void> check_joining(Options& options) {
  if (!options.join_endpoints.empty()) {
    if (options.cluster_given) return invalid("--initial-cluster cannot be combined with --join ENDPOINT");
    return fill_advertised(options.advertise_peer, options.listen_peer, "peer");
  }
  if (options.standby) return invalid("--standby requires --members or --join ENDPOINT");
  if (!options.cluster_given)
    return invalid("--join requires a client endpoint of the cluster, or --initial-cluster with the cluster's original members");
  if (std::ranges::find(options.initial_cluster, options.name, &InitialMember::name) != options.initial_cluster.end()) {
    return invalid("--join is for new members, but " + options.name + " is in --initial-cluster; remove --join");
  }
  return fill_advertised(options.advertise_peer, options.listen_peer, "peer");
}

Result<void> fill_cluster(Options& options) {
  const bool discovered = !options.discovery.empty() || !options.discovery_srv.empty();
  if (options.members_given && (discovered || options.join || options.cluster_given))
    return fail(Errc::invalid_argument, "--members cannot be combined with --initial-cluster, --join, --discovery or --discovery-srv");
  if (!options.restore_from.empty() && !options.members_given)
    return fail(Errc::invalid_argument, "--restore-from needs --members, even for a cluster of one member");
  if (discovered && (options.join || options.cluster_given || (!options.discovery.empty() && !options.discovery_srv.empty())))
    return invalid("use only one of --discovery, --discovery-srv, --join and --initial-cluster");
  if (discovered) return fill_advertised(options.advertise_peer, options.listen_peer, "peer");
  if (options.join) return check_joining(options);
  if (options.standby && !options.members_given) return invalid("--standby requires --members or --join ENDPOINT");
  const std::string list = options.members_given ? "--members" : "--initial-cluster";
  if (!options.cluster_given && !options.members_given) {
    if (auto filled = fill_advertised(options.advertise_peer, options.listen_peer, "peer"); !filled.has_value()) return filled;
    options.initial_cluster = {{options.name, options.advertise_peer}};
    return {};
  }
  const auto self = std::ranges::find(options.initial_cluster, options.name, &InitialMember::name);
  if (self == options.initial_cluster.end()) {
    // Such a member only joins. One that has data may be on its way out of a cluster that shrinks.
    if (options.members_given && (options.standby || options.replica || !is_first_start(options.data_dir)))
      return fill_advertised(options.advertise_peer, options.listen_peer, "peer");
    std::string names;
    for (const InitialMember& member : options.initial_cluster) names += (names.empty() ? "" : ", ") + member.name;
    return invalid_value("name", options.name, "a name in " + list + ": " + names);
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
  if (options.replica && !options.members_given && options.join_endpoints.empty())
    return invalid("--replica requires --members or --join ENDPOINT");
  const bool finds_others = options.join || !options.discovery.empty() || !options.discovery_srv.empty();
  const auto is_this = [&](const InitialMember& member) { return member.name == options.name; };
  if (options.never_lead && !finds_others && std::ranges::all_of(options.initial_cluster, is_this) && is_first_start(options.data_dir))
    return invalid("--never-lead needs another member that can lead; list it in --members");
  return {};
}

/// The login for joining also goes to the cluster behind a discovery URL, which must not learn this one's password.
void fill_join_login(Options& options) {
  if (options.root_password_file.empty() || !options.discovery.empty()) return;
  if (options.join_user.empty()) options.join_user = "root";
  if (options.join_user == "root" && options.join_password_file.empty()) options.join_password_file = options.root_password_file;
}

Result<void> check_recovery(Options& options) {
  if (!options.standby_members.empty() && !options.members_given) return invalid("--standby-members requires --members");
  InitialMember& survivor = options.recover_from;
  if (survivor.name.empty() != options.recovery_id.empty()) return invalid("--recover-from and --recovery-id must be given together");
  if (survivor.name.empty()) return {};
  if (!options.members_given) return invalid("--recover-from requires --members");
  const auto listed = std::ranges::find(options.initial_cluster, survivor.name, &InitialMember::name);
  if (listed != options.initial_cluster.end()) survivor = *listed;
  if (!survivor.peer_address.empty()) return {};
  return invalid_value("recover-from", survivor.name, "a name in --members, or NAME=HOST:PORT with the peer address of a spare or replica");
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

Result<void> complete(Options& options) {
  if (auto filled = fill_advertised(options.advertise_client, options.listen_client, "client"); !filled.has_value()) return filled;
  if (auto http = check_http(options); !http.has_value()) return http;
  if (auto role = check_role(options); !role.has_value()) return role;
  fill_join_login(options);
  if (auto filled = fill_cluster(options); !filled.has_value()) return filled;
  if (auto recovery = check_recovery(options); !recovery.has_value()) return recovery;
  if (options.election_timeout < 3 * options.heartbeat_interval) {
    return invalid_value("election-timeout", duration_text(options.election_timeout),
                         "at least three times --heartbeat-interval, " + duration_text(3 * options.heartbeat_interval));
  }
  return check_tls(options);
}

}  // namespace conclave::app
