#include <algorithm>
#include <utility>
#include "states.hpp"

namespace conclave::lifecycle {
namespace {

/// A follower may not have heard yet that this member was added.
constexpr Duration addition_timeout = seconds(10);
constexpr Duration addition_retry = milliseconds(200);

Result<start::DirectStep> decide_directly(const Context& member, std::span<const PeerAnswer> answers) {
  const Config& config = member.config;
  const bool has_etcds_list =
      !config.import_token.empty() && config.mode != StartMode::etcd_existing && config.mode != StartMode::join_added;
  const std::string& token = is_same_token(member.self.token, config.token) ? member.self.token : config.token;
  return StartPlan({.token = member.self.token,
                    .name = member.self.name,
                    .incarnation = {},
                    .members = member.self.members,
                    .mode = config.mode,
                    .peer_address = config.peer_address,
                    .data_dir = config.data_dir,
                    .only_cluster = has_etcds_list ? engine::cluster_id(token, member.self.members, false) : ClusterId()})
      .decide(answers);
}

Step join_failed(const Context& member, const Error& why) { return member.cannot_start({why.code, "--join: " + why.context}); }

}  // namespace

Step join(Context& member, const start::Join& step, bool standby) {
  member.log.info("joining",
                  {{"cluster", to_string(step.cluster)}, {"token", member.self.token}, {"standby", standby ? "yes" : "no"}});
  member.self.cluster = step.cluster;
  member.self.let_in_at = step.let_in_at;
  member.self.member = step.self;
  return Serving(step.bootstrap);
}

Step Joining::on(Context& member, const Begin&) {
  const StartMode mode = member.config.mode;
  if (mode == StartMode::alone) return action::ReserveIncarnation{};
  if (mode == StartMode::join_endpoint) return action::ListMembers{};
  if (mode == StartMode::discovery_url || mode == StartMode::discovery_srv) return action::Discover{};
  deadline_ = member.now + addition_timeout;
  return member.probe(member.self.members);
}

Step Joining::on(Context& member, const Done<action::ReserveIncarnation>& event) {
  if (!event.outcome) return member.cannot_start(event.outcome.error());
  member.self.incarnation = *event.outcome;
  member.self.cluster = engine::drawn_cluster_id(member.self.token, *event.outcome);
  return Serving();
}

Step Joining::on(Context& member, const Done<action::Discover>& event) {
  if (!event.outcome) return member.cannot_start(event.outcome.error());
  member.self = *event.outcome;
  deadline_ = member.now + addition_timeout;
  return member.probe(member.self.members);
}

Step Joining::on(Context& member, const Done<action::ListMembers>& event) {
  using Verb = action::ChangeMembers::Verb;
  if (!event.outcome) return join_failed(member, event.outcome.error());
  member.self.token = event.outcome->token;
  const auto step = decide_directly(member, {&event.outcome->answer, 1});
  if (!step) return join_failed(member, step.error());
  if (const auto* expected = std::get_if<start::Join>(&*step)) return join(member, *expected, member.config.standby);
  const auto& request = std::get<start::RequestAdmission>(*step);
  if (!deadline_)
    return action::ChangeMembers{
        request.move ? Verb::move_self : Verb::add_self, request.cluster, {}, member.config.standby, member.config.replica};
  if (member.now < *deadline_) return action::Pause{addition_retry};
  return join_failed(member, {Errc::timeout, "the cluster added " + member.self.name + ", but does not list it; start it again"});
}

Step Joining::on(Context& member, const Done<action::ChangeMembers>& event) {
  if (!event.outcome) return join_failed(member, event.outcome.error());
  deadline_ = member.now + addition_timeout;
  return action::ListMembers{};
}

Step Joining::on(Context& member, const Done<action::Probe>& event) {
  const Config& config = member.config;
  if (!event.outcome) return member.cannot_start(event.outcome.error());
  // Only its data shows whether the list still describes the cluster.
  const auto starting =
      std::ranges::find_if(*event.outcome, [](const PeerAnswer& peer) { return peer.report && peer.report->starting; });
  if (starting != event.outcome->end() && copies_in(*event.outcome).empty()) {
    if (!std::exchange(has_waited_, true))
      member.log.warning("waiting to start", {{"why", starting->name + " is loading its data"}});
    deadline_ = member.now + addition_timeout;
    return action::Pause{addition_retry};
  }
  const std::string own_token = std::exchange(member.self.token, token_among(*event.outcome, member.self.token));
  const auto step = decide_directly(member, *event.outcome);
  if (!step) return member.cannot_start(step.error());
  if (const auto* expected = std::get_if<start::Join>(&*step)) return join(member, *expected, config.standby);
  if (std::holds_alternative<start::FollowRecovery>(*step)) {
    member.peers = member.self.members;
    return Empty();
  }
  if (!is_same_token(member.self.token, own_token)) member.self.token = own_token;
  if (std::holds_alternative<start::AssumeList>(*step)) return Serving();
  if (member.now < deadline_.value()) return action::Pause{addition_retry};
  return member.cannot_start({Errc::wrong_member, "cannot join the existing cluster (" + std::get<start::Wait>(*step).reason +
                                                      "); run `etcdctl member add` with the peer URL of " + config.peer_address +
                                                      " first, and pass the cluster's --initial-cluster-token"});
}

Step Joining::on(Context& member, const Done<action::Pause>&) {
  if (member.config.mode == StartMode::join_endpoint) return action::ListMembers{};
  return member.probe(member.self.members);
}

}  // namespace conclave::lifecycle
