#include "conclave/lifecycle/settings.hpp"
#include "conclave/engine/member_id.hpp"

namespace conclave::lifecycle {
namespace {

transport::TlsFiles tls_files(const options::TlsPaths& paths) {
  return {paths.cert_file, paths.key_file, paths.trusted_ca_file, paths.rules, paths.client_cert_file, paths.client_key_file};
}

}  // namespace

Config config_of(const Options& options) {
  return {.start = rules_of(options.mode),
          .name = options.name,
          .token = options.cluster_token,
          .name_given = options.name_given,
          .token_given = options.token_given,
          .data_dir = options.data_dir,
          .peer_address = options.advertise_peer,
          .peer_address_given = options.peer_address_given && !options.random_peer_port,
          .client_address = options.advertise_client,
          .members = options.initial_cluster,
          .standbys = options.standby_members,
          .standby = options.standby,
          .replica = options.replica,
          .restore_from = options.restore_from,
          .recover_from = options.recover_from,
          .recovery_id = options.force_new_cluster ? forced_recovery_id : options.recovery_id,
          .recover_after = options.recover_after,
          .election_timeout = options.election_timeout,
          .import_token = options.as_etcd ? Options().cluster_token : ""};
}

transport::Config transport_settings(const Options& options, const Identity& self, std::uint64_t seed) {
  transport::Config config;
  config.self = self.id();
  config.incarnation = self.incarnation;
  config.cluster = self.cluster;
  config.id_of_name = engine::member_id(self.token, self.name);
  config.token_hash = token_hash(self.token);
  config.name = self.name;
  config.address = options.advertise_peer;
  config.let_in_at = self.let_in_at;
  if (options.mode == StartMode::members) config.listed = options.initial_cluster;
  config.listen_client = options.listen_client;
  config.listen_peer = options.listen_peer;
  config.more_listen_peer = options.more_peer;
  config.client_addresses = {options.advertise_client, options.advertise_http};
  config.client_tls = tls_files(options.client_tls);
  config.client_cert_auth = options.client_cert_auth;
  config.peer_tls = tls_files(options.peer_tls);
  config.requests = {options.max_request_bytes, options.max_txn_ops};
  config.seed = seed;
  config.election_timeout = options.election_timeout;
  return config;
}

transport::Config inquiry_settings(const Options& options, const Identity& self) {
  transport::Config config = transport_settings(options, self, self.incarnation.value());
  config.cluster = {};
  return config;
}

transport::Config inquiry_settings(const Options& options) {
  return inquiry_settings(options, {.name = options.name, .token = options.cluster_token, .incarnation = unknown_incarnation});
}

std::vector<transport::ProbeTarget> other_members(const Identity& self, const std::vector<ListedMember>& members) {
  std::vector<transport::ProbeTarget> others;
  for (const ListedMember& member : members)
    if (member.name != self.name) others.push_back({engine::member_id(self.token, member.name), member.name, member.peer_address});
  return others;
}

}  // namespace conclave::lifecycle
