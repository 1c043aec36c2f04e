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
  return StartPlan({.token = member.self.token,
                    .name = member.self.name,
                    .incarnation = {},
                    .members = member.self.members,
                    .mode = config.mode,
                    .peer_address = config.peer_address,
                    .data_dir = config.data_dir,
                    .only_cluster = has_etcds_list ? engine::cluster_id(config.token, member.self.members, false) : ClusterId()})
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
  auto step = event.outcome ? decide_directly(member, *event.outcome) : fail(event.outcome.error());
  if (!step) return member.cannot_start(step.error());
  if (const auto* expected = std::get_if<start::Join>(&*step)) return join(member, *expected, config.standby);
  if (with_own_token_) {
    step = *std::exchange(with_own_token_, std::nullopt);
    member.self.token = config.token;
  } else if (!config.import_token.empty() && config.import_token != config.token) {
    // An import has conclave's default token unless it was given one, while etcd's flags still have the old one.
    with_own_token_ = *step;
    member.self.token = config.import_token;
    return member.probe(member.self.members);
  }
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
