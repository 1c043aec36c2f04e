#include "find_cluster.hpp"

#include <algorithm>

#include "conclave/client.hpp"
#include "conclave/storage/storage.hpp"
#include "discovery.hpp"
#include "join_client.hpp"
#include "listed_start.hpp"
#include "settings.hpp"

namespace conclave::app {
namespace {

Result<void> answered(Client& client, Ask ask) {
  auto reply = client.submit(std::move(ask)).get();
  if (!reply.has_value()) return fail(reply.error());
  return {};
}

/// Nothing to do for a member that was added by hand, and is to be found where it was said.
Result<void> make_known(Client& client, const Options& options, const std::vector<conclave::Member>& members) {
  const auto known = std::ranges::find(members, options.name, &conclave::Member::name);
  if (known == members.end()) return answered(client, Ask{Ask::MemberAdd{options.name, options.advertise_peer, options.standby}});
  if (known->voter || known->peer_address == options.advertise_peer) return {};
  return client.member_update(options.name, options.advertise_peer);
}

Result<void> join(Options& options, LogSink& log) {
  auto client = join_client(options, options.join_endpoints);
  if (!client.has_value()) return fail(client.error());
  const auto cluster = client->members();
  if (!cluster.has_value()) return fail(cluster.error());
  const auto status = client->status();
  if (!status.has_value()) return fail(status.error());
  if (cluster->cluster_token.empty()) {
    return fail(Errc::unsupported, "cannot join: the cluster runs an older version, or --join-user lacks the root role");
  }
  options.cluster = status->cluster;
  options.cluster_token = cluster->cluster_token;
  options.initial_cluster.clear();
  for (const conclave::Member& member : cluster->members) {
    if (member.voter && member.name != options.name) options.initial_cluster.push_back({member.name, member.peer_address});
  }
  if (options.initial_cluster.empty())
    return fail(Errc::wrong_member, "the cluster's only voter is also named " + options.name + "; choose another --name");
  log.info(
      "joining",
      {{"cluster", to_string(options.cluster)}, {"token", options.cluster_token}, {"standby", options.standby ? "yes" : "no"}});
  if (auto known = make_known(*client, options, cluster->members); !known.has_value()) return known;
  if (const auto now = client->status(); now.has_value()) options.let_in_at = now->committed;
  return {};
}

/// The id of a cluster that was restored or founded with --members does not follow from --initial-cluster. A member that has been
/// added to it, or replaced, learns the id from the others.
FirstStart join_if_expected(Options& options) {
  const auto answers = transport::probe_peers(inquiry_settings(options, Incarnation()),
                                              other_members(options, options.initial_cluster), probe_patience);
  if (!answers.has_value()) return {};  // the start reports what is wrong with the certificates
  for (const engine::PeerAnswer& answer : *answers) {
    if (!answer.report || answer.report->empty || !answer.report->asker_listed) continue;
    const bool votes = std::ranges::count(answer.report->voters, options.name, &PeerReport::Voter::name) != 0;
    const bool lost = !answer.known_incarnation.is_zero();
    if (lost) options.cluster = answer.cluster;  // so that the start asks this cluster, and is refused
    if (lost || votes) continue;
    auto bootstrap = engine::joining_membership(options.cluster_token, *answer.report, options.name);
    if (!bootstrap.has_value()) continue;
    options.cluster = answer.cluster;
    options.let_in_at = answer.membership_index;
    return {Incarnation(), std::move(*bootstrap)};
  }
  return {};
}

Result<FirstStart> found_alone(Options& options) {
  const auto incarnation = storage::reserve_incarnation(options.data_dir);
  if (!incarnation.has_value()) return fail(incarnation.error());
  options.cluster = engine::drawn_cluster_id(options.cluster_token, *incarnation);
  return FirstStart{*incarnation};
}

}  // namespace

Result<FirstStart> find_cluster(Options& options, LogSink& log) {
  const auto owner = storage::owner_of(options.data_dir);
  if (!owner.has_value()) return fail(owner.error());
  if (owner->has_value()) {
    // Which cluster it is was settled when the directory was made: the members may have other names and addresses by now.
    if (!options.token_given) options.cluster_token = (*owner)->cluster_token;
    if (options.cluster_token == (*owner)->cluster_token) options.cluster = (*owner)->cluster;
    if (!options.name_given) options.name = (*owner)->name;
    if (!options.restore_from.empty()) log.info("--restore-from is not used: this member has data");
    return FirstStart{};
  }
  if (options.members_given) return start_as_listed(options, log);
  if (!options.join_endpoints.empty()) {
    if (auto joined = join(options, log); !joined.has_value())
      return fail(joined.error().code, "--join: " + joined.error().context);
    return FirstStart{};
  }
  if (!options.discovery.empty() || !options.discovery_srv.empty()) {
    if (auto found = discover(options, log); !found.has_value()) return fail(found.error());
  }
  return options.cluster_given ? join_if_expected(options) : found_alone(options);
}

}  // namespace conclave::app
