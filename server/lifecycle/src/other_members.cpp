#include "other_members.hpp"
#include <algorithm>
#include <set>
#include <utility>
#include "conclave/base/assert.hpp"
#include "conclave/peering/oldest_peer.hpp"

namespace conclave::lifecycle {
namespace {

action::Probe::Outcome probe_as(const Options& options, const Identity& self, const action::Probe& request) {
  std::vector<transport::ProbeTarget> targets = other_members(self, request.peers);
  if (targets.empty()) return std::vector<PeerAnswer>();
  for (transport::ProbeTarget& target : targets) target.roll_call = request.roll_call;
  // Where machines or links need a longer election timeout, so does a TLS handshake. A stop waits for the probe, hence the limit.
  const Duration timeout = std::clamp<Duration>(options.election_timeout, probe_timeout, 5 * probe_timeout);
  return transport::probe_peers(inquiry_settings(options, self), targets, timeout);
}

std::set<std::string> tokens_to_try(const Options& options, const Identity& self) {
  const std::vector<std::string> defaults = other_tokens(self.token);
  std::set<std::string> tokens(defaults.begin(), defaults.end());
  // An import has conclave's default token unless it was given one, while etcd's flags still have the old one.
  if (const std::string imported = config_of(options).import_token; !imported.empty())
    tokens.insert({imported, options.cluster_token});
  tokens.erase(self.token);
  return tokens;
}

}  // namespace

Result<Client> join_client(const Options& options, const std::vector<std::string>& endpoints) {
  ClientOptions client;
  client.endpoints = endpoints;
  // A stored membership may have port 0 for a member that has not run since 0.4.0.
  std::erase_if(client.endpoints, [](const std::string& endpoint) { return endpoint.ends_with(":0"); });
  client.name = options.name;
  client.request_timeout = std::chrono::seconds(30);
  client.user = options.join_user;
  client.password_file = options.join_password_file;
  const options::TlsPaths& tls = options.client_tls;
  if (options::advertises_tls(options)) client.tls = TlsOptions{tls.trusted_ca_file, tls.cert_file, tls.key_file, {}};
  return Client::open(std::move(client));
}

action::Probe::Outcome probe(const Options& options, const Identity& self, const action::Probe& request) {
  constexpr auto wrong_token = peering::ProbeFailure::Kind::wrong_token;
  auto answers = probe_as(options, self, request);
  if (!answers) return answers;
  CONCLAVE_ASSERT(answers->size() == request.peers.size());
  for (const std::string& token : tokens_to_try(options, self)) {
    action::Probe again{{}, request.roll_call};
    std::vector<PeerAnswer*> refused;
    for (std::size_t i = 0; i < answers->size(); ++i) {
      if (!(*answers)[i].failed_with(wrong_token)) continue;
      again.peers.push_back(request.peers[i]);
      refused.push_back(&(*answers)[i]);
    }
    const auto second = probe_as(options, {.name = self.name, .token = token, .incarnation = self.incarnation}, again);
    for (std::size_t i = 0; second && i < refused.size(); ++i) {
      if (!(*second)[i].report) continue;
      *refused[i] = (*second)[i];
      refused[i]->report->token = token;
    }
  }
  for (PeerAnswer& answer : *answers)
    if (answer.failed_with(wrong_token)) answer.report.error().text += "; compare --cluster-token or --initial-cluster-token";
  return answers;
}

/// --join names client addresses, so the member list stands in for the answer to a probe.
action::ListMembers::Outcome list_members(const Options& options) {
  auto client = join_client(options, options.join_endpoints);
  if (!client) return fail(client.error());
  const auto cluster = client->members();
  if (!cluster.has_value()) return fail(cluster.error());
  const auto status = client->status();
  if (!status.has_value()) return fail(status.error());
  if (peering::is_release_too_old(status->version)) return fail(peering::too_old(status->name));
  if (cluster->cluster_token.empty()) return fail(Errc::permission_denied, "cannot join: --join-user lacks the root role");
  peering::PeerResponse report{{}, {status->cluster}};
  report.membership_index = status->committed;
  for (const conclave::Member& member : cluster->members) {
    if (member.voter) report.voters.push_back({Incarnation(), member.name, member.peer_address, member.client_address, member.id});
    if (member.name != options.name) continue;
    report.asker_listed = true;
    report.asker_id = member.id;
  }
  return action::ListMembers::List{{status->name, std::move(report)}, cluster->cluster_token};
}

action::ChangeMembers::Outcome change_members(const Options& options, const std::string& name,
                                              const action::ChangeMembers& request) {
  using Verb = action::ChangeMembers::Verb;
  // A member with --join does not try again. One with --members must soon see what else has happened.
  const milliseconds timeout =
      request.endpoints.empty() ? seconds(30) : seconds(5) + std::chrono::ceil<milliseconds>(options.election_timeout);
  auto client = join_client(options, request.endpoints.empty() ? options.join_endpoints : request.endpoints);
  if (!client) return fail(client.error());
  // From here on the client stays with the cluster that answered.
  const auto status = client->status({timeout});
  if (!status) return fail(status.error());
  if (status->cluster != request.cluster)
    return fail(Errc::wrong_cluster, "the client address of " + status->name + " belongs to another cluster, " +
                                         to_string(status->cluster) + "; check the members' --advertise-client");
  const Ask change = request.verb == Verb::remove_self ? Ask{Ask::MemberRemove{name}}
                     : request.verb == Verb::move_self
                         ? Ask{Ask::MemberUpdate{name, options.advertise_peer}}
                         : Ask{Ask::MemberAdd{name, options.advertise_peer, request.standby, request.replica}};
  const auto changed = client->submit(change, timeout).get();
  if (changed) return {};
  // The cluster has just responded, so it is not this member's settings that keep the request from being sent.
  return fail(changed.error().code == Errc::not_sent ? Errc::no_leader : changed.error().code, changed.error().context);
}

}  // namespace conclave::lifecycle
