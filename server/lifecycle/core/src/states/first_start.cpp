// What the options other than --members make an empty member do.
#include <algorithm>
#include <utility>
#include "states.hpp"

namespace conclave::lifecycle {
namespace {

/// A follower may not have heard yet that this member was added.
constexpr Duration addition_timeout = seconds(10);
constexpr Duration addition_retry = milliseconds(200);
constexpr Duration listening_round = milliseconds(100);

Result<start::DirectStep> decide_directly(const Context& member, std::span<const PeerAnswer> answers, bool is_admitted) {
  const Config& config = member.config;
  const bool has_etcds_list = !config.import_token.empty() && config.start.may_bootstrap;
  const std::string& token = is_same_token(member.self.token, config.token) ? member.self.token : config.token;
  return StartPlan({.token = member.self.token,
                    .name = member.self.name,
                    .incarnation = {},
                    .members = member.self.members,
                    .start = config.start,
                    .is_admitted = is_admitted,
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

Step Empty::on(Context& member, const Done<action::Discover>& event) {
  if (!event.outcome) return member.cannot_start(event.outcome.error());
  member.self = *event.outcome;
  return probe(member);
}

Step Empty::on(Context& member, const Done<action::ListMembers>& event) {
  using Verb = action::ChangeMembers::Verb;
  if (!event.outcome) return join_failed(member, event.outcome.error());
  member.self.token = event.outcome->token;
  const auto step = decide_directly(member, {&event.outcome->answer, 1}, addition_deadline_.has_value());
  if (!step) return join_failed(member, step.error());
  if (const auto* expected = std::get_if<start::Join>(&*step)) return join(member, *expected, member.config.standby);
  const auto& request = std::get<start::RequestAdmission>(*step);
  if (!addition_deadline_)
    return action::ChangeMembers{
        request.move ? Verb::move_self : Verb::add_self, request.cluster, {}, member.config.standby, member.config.replica};
  if (member.now < *addition_deadline_) return action::Pause{addition_retry};
  return join_failed(member, {Errc::timeout, "the cluster added " + member.self.name + ", but does not list it; start it again"});
}

Step Empty::on_added(Context& member, const Result<void>& outcome) {
  if (!outcome) return join_failed(member, outcome.error());
  addition_deadline_ = member.now + addition_timeout;
  return action::ListMembers{};
}

Step Empty::follow_options(Context& member) {
  const Config& config = member.config;
  // Only its data shows whether the list still describes the cluster.
  const auto starting = std::ranges::find_if(answers_, [](const PeerAnswer& peer) { return peer.report && peer.report->starting; });
  if (starting != answers_.end() && copies_in(answers_).empty()) {
    if (!std::exchange(has_waited_, true)) member.log.info("waiting to start", {{"why", starting->name + " is loading its data"}});
    addition_deadline_.reset();
    return action::Pause{addition_retry};
  }
  const std::string own_token = std::exchange(member.self.token, token_among(answers_, member.self.token));
  const auto step = decide_directly(member, answers_, false);
  if (!step) return member.cannot_start(step.error());
  if (const auto* expected = std::get_if<start::Join>(&*step)) return join(member, *expected, config.standby);
  if (std::holds_alternative<start::OnlyJoin>(*step)) {
    member.peers = member.self.members;
    for (ListedMember& caller : member.caller_addresses()) member.peers.push_back(std::move(caller));
    return Empty();
  }
  if (!is_same_token(member.self.token, own_token)) member.self.token = own_token;
  if (std::holds_alternative<start::AssumeList>(*step)) return found_as_listed(member);
  if (!addition_deadline_) addition_deadline_ = member.now + addition_timeout;
  if (member.now < *addition_deadline_) return action::Pause{addition_retry};
  return member.cannot_start({Errc::wrong_member, "cannot join the existing cluster (" + std::get<start::Wait>(*step).reason +
                                                      "); run `etcdctl member add` with the peer URL of " + config.peer_address +
                                                      " first, and pass the cluster's --initial-cluster-token. "
                                                      "If all members have lost their data, restore it with conclave-restore"});
}

Step Empty::found_as_listed(Context& member) {
  // A first member that starts after the first election founds nothing, and finds the backup that the others have begun.
  const auto has_begun = [id = cluster_id(member.config, member.self)](const StateCopy& copy) {
    return copy.open && copy.history.cluster == id && !copy.history.timeline.is_zero();
  };
  if (!member.config.start.may_bootstrap || std::ranges::any_of(copies_in(answers_), has_begun)) return Serving();
  // Once the location has shown a backup, its silence must not count as consent.
  if (is_backup_check_due(member)) return action::CheckBackup{backup_ && !backup_->obstacle.empty()};
  if (!plan_) return action::ReserveIncarnation{};
  // The other founders call too. A caller that has responded was judged by its answer.
  for (const PeerAnswer& answer : answers_)
    if (answer.report && !answer.report->starting) member.callers.erase(answer.name);
  const std::string reason = obstacle(member);
  if (reason.empty()) {
    if (member.config.start.list == StartRules::List::self)
      member.self.cluster = engine::drawn_cluster_id(member.self.token, member.self.incarnation);
    return Serving();
  }
  const bool only_listens = objection(member).empty();
  if (only_listens && !member.waiting) member.log.info("waiting to start", {{"why", reason}});
  member.wait_as({.report = plan_->report(reason, {})}, reason);
  // An announcement would tell the service manager that the member is ready, although it is about to be.
  if (!only_listens) announce(member, reason);
  return action::Pause{only_listens ? listening_round : addition_retry};
}

}  // namespace conclave::lifecycle
