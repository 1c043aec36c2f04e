#include <algorithm>
#include <iterator>
#include "listening.hpp"
#include "states.hpp"

namespace conclave::lifecycle {
namespace {

constexpr Duration round_pause_min = milliseconds(20);
constexpr Duration round_pause_max = milliseconds(500);
/// The pause between expensive attempts: listing or reading a backup, logging in.
constexpr Duration costly_retry = seconds(5);

bool lists(const std::vector<ListedMember>& members, const std::string& name) {
  return std::ranges::count(members, name, &ListedMember::name) != 0;
}

}  // namespace

Step Empty::on(Context& member, const Begin&) {
  if (!is_first_start_) return action::ReserveIncarnation{};
  if (member.config.start.list == StartRules::List::discovered) return action::Discover{};
  return probe(member);
}

Step Empty::on(Context& member, const Done<action::ReserveIncarnation>& event) {
  if (!event.outcome) return after_failure(member, event.outcome.error());
  const Config& config = member.config;
  member.self.incarnation = *event.outcome;
  const bool has_list = config.start.waits_for_all;
  StartPlan::Options options{member.self.token, member.self.name, *event.outcome,
                             has_list ? config.members : std::vector<ListedMember>(), !config.restore_from.empty()};
  if (!config.recover_from.name.empty()) options.contacts.push_back(config.recover_from);
  options.standbys = config.standbys;
  // A listed member has a say in founding a cluster, and its former address must not stay silent in its name.
  std::ranges::copy_if(member.peers, std::back_inserter(options.standbys),
                       [&](const ListedMember& peer) { return !lists(options.members, peer.name); });
  is_founder_ = lists(options.members, member.self.name);
  plan_.emplace(std::move(options));
  began_ = member.now;
  change_.standby = config.standby;
  change_.replica = config.replica;
  if (is_first_start_) return decide(member);
  if (!is_founder_) backup_.emplace();
  member.wait_as({.report = plan_->report(obstacle(member), {})}, "contacting the other members");
  return probe(member);
}

/// A spare that has recovered the cluster leads it, and only its calls tell the listed members of it.
Step Empty::probe(Context& member) {
  if (member.has_order()) return Inspecting();
  if (is_first_start_ && member.config.start.admits_itself) return action::ListMembers{};
  std::vector<ListedMember> peers = is_first_start_ ? member.self.members : plan_->peers();
  visitors_.clear();
  const bool may_found_empty = (is_first_start_ || is_founder_) && member.config.restore_from.empty();
  for (const auto& [name, visitor] : member.visitors)
    if (may_found_empty && name != member.self.name && !lists(peers, name)) visitors_.push_back(visitor.member);
  peers.insert(peers.end(), visitors_.begin(), visitors_.end());
  for (const ListedMember& caller : member.caller_addresses())
    if (!lists(peers, caller.name)) peers.push_back(caller);
  probed_ = member.now;
  return member.probe(std::move(peers));
}

/// Not every peer of a lost directory asks for this member by its id: one with closed data only probes, and an imported cluster has
/// another token. Such a visitor counts as a caller once it has shown its data. The answers of other visitors are dropped.
void Empty::judge_visitors(Context& member) {
  for (const ListedMember& visitor : visitors_) {
    const auto answer = std::ranges::find(answers_, visitor.name, &PeerAnswer::name);
    if (answer == answers_.end()) continue;
    if (counts_on({member.self.name, member.config.peer_address}, *answer)) {
      const StateCopy* const data = data_in(*answer);
      member.callers[visitor.name] = {visitor, data != nullptr ? data->history.cluster : answer->report->history.cluster,
                                      member.now};
    } else if (!member.callers.contains(visitor.name) && !(answer->report && answer->report->starting)) {
      answers_.erase(answer);
    }
  }
}

Step Empty::on(Context& member, const Done<action::Probe>& event) {
  if (!event.outcome) return member.cannot_start(event.outcome.error());
  answers_ = *event.outcome;
  judge_visitors(member);
  if (is_first_start_) return decide(member);
  std::erase_if(answers_, [&](const PeerAnswer& answer) { return !lists(plan_->peers(), answer.name) && !answer.leads(); });
  if (const std::string token = token_among(answers_, member.self.token); token != member.self.token) {
    member.self.token = token;
    return Empty();
  }
  // Joining must not depend on the backup, which may be unreachable on the same bad day.
  const auto runs = [](const PeerAnswer& answer) { return answer.report && !answer.report->history.cluster.is_zero(); };
  const bool may_found = is_founder_ && std::ranges::none_of(answers_, runs);
  if (may_found && is_backup_check_due(member)) return action::CheckBackup{};
  return decide(member);
}

Step Empty::on(Context& member, const Done<action::CheckBackup>& event) {
  backup_ = event.outcome;
  backup_checked_ = member.now;
  return decide(member);
}

bool Empty::is_backup_check_due(const Context& member) const { return !backup_ || member.now - backup_checked_ >= costly_retry; }

/// A call counts once a probe has followed it, so the last probe must have begun after the time was over.
bool Empty::is_listening(const Context& member) const {
  const Config& config = member.config;
  // Only the first of --members founds an empty cluster. It is usually started first, and then delays nobody.
  if (is_founder_ && config.restore_from.empty() && config.members.front().name != member.self.name) return false;
  const Duration time = listening_time(config);
  return time > Duration() && probed_ < began_ + time;
}

std::string Empty::objection(const Context& member) const {
  if (!member.callers.empty()) {
    const auto& [name, caller] = *member.callers.begin();
    return "member " + name + (caller.cluster.is_zero() ? "" : " of cluster " + to_string(caller.cluster)) +
           " is running and connects to " + member.self.name + ": run `conclavectl doctor`, add it to --members, or stop it";
  }
  if (member.set_aside)
    return member.config.data_dir + "/set-aside holds data of a cluster: run `conclavectl doctor`, or move it away";
  return backup_ ? backup_->obstacle : "it is still looking for an existing cluster";
}

std::string Empty::obstacle(const Context& member) const {
  std::string found = objection(member);
  if (!found.empty() || !(is_first_start_ || is_founder_) || !is_listening(member)) return found;
  return "listening for members of an existing cluster";
}

void Empty::announce(Context& member, const std::string& reason) const {
  member.waiting.value().report = plan_->report(obstacle(member), backup_ ? backup_->restorable : Index());
  // The doctor must not advise a recovery during the seconds in which the members listen before they restore.
  const auto is_idle = [](const PeerAnswer& peer) {
    return peer.report && lacks_data(peer.report->state) && !peer.report->recovering;
  };
  member.waiting->report.recovering = is_founder_ && !member.config.restore_from.empty() && is_listening(member) &&
                                      member.callers.empty() && !member.set_aside && backup_ && backup_->obstacle.empty() &&
                                      std::ranges::all_of(answers_, is_idle);
  // A cluster that does not list this member never calls it.
  const bool may_be_unlisted = (is_first_start_ || answers_.empty()) && backup_ && !backup_->obstacle.empty();
  member.announce(reason + (may_be_unlisted ? "; if that cluster serves without this member, run `conclavectl member add " +
                                                  member.self.name + "=" + member.config.peer_address + "` there"
                                            : ""));
}

Step Empty::decide(Context& member) {
  if (member.has_order()) return Inspecting();
  if (is_first_start_) return follow_options(member);
  const start::Step step = plan_->next(answers_, obstacle(member));
  if (const auto* founding = std::get_if<start::Found>(&step)) return found(member, *founding);
  if (const auto* expected = std::get_if<start::Join>(&step)) return join(member, *expected, change_.standby);
  if (const auto* admission = std::get_if<start::RequestAdmission>(&step)) return request(member, *admission);
  const std::string& reason = std::get<start::Wait>(step).reason;
  // It grows slowly, so that members which start together join soon after the first has opened its directory.
  pause_ =
      member.announced.starts_with(reason) ? std::clamp(pause_ + pause_ / 8, round_pause_min, round_pause_max) : round_pause_min;
  announce(member, reason);
  return action::Pause{pause_};
}

Step Empty::found(Context& member, const start::Found& step) {
  founding_ = step;
  if (member.config.restore_from.empty()) {
    member.log.info("founding a new cluster", {{"cluster", to_string(step.cluster)}});
    member.self.cluster = step.cluster;
    return Serving(step.membership);
  }
  member.waiting->report.recovering = true;
  member.waiting->report.waits_for = "restoring from " + member.config.restore_from;
  return action::Restore{step};
}

Step Empty::on(Context& member, const Done<action::Restore>& event) {
  if (!event.outcome) {
    announce(member, "cannot restore from " + member.config.restore_from + ": " + event.outcome.error().context);
    return action::Pause{costly_retry};
  }
  member.self.cluster = founding_.cluster;
  return Serving(founding_.membership);
}

Step Empty::request(Context& member, const start::RequestAdmission& step) {
  using Verb = action::ChangeMembers::Verb;
  // The role is kept in case the removal succeeds and the addition does not.
  const bool has_role = change_.standby || change_.replica;
  change_ = {step.replace ? Verb::remove_self : Verb::add_self, step.cluster, step.endpoints,
             has_role ? change_.standby : step.standby && !step.replica, has_role ? change_.replica : step.replica};
  timer_ = {};
  if (member.waiting->report.state != MemberState::not_admitted)  // the last failure says more than the next attempt
    announce(member, "requesting cluster " + to_string(step.cluster) +
                         (step.replace ? " to replace the lost data directory of " : " to add ") + member.self.name);
  return change_;
}

Step Empty::on(Context& member, const Done<action::ChangeMembers>& event) {
  using Verb = action::ChangeMembers::Verb;
  if (is_first_start_) return on_added(member, event.outcome);
  const bool replaces = std::exchange(change_.verb, Verb::add_self) == Verb::remove_self;
  if (event.outcome) return replaces ? Action(change_) : Action(action::Pause{round_pause_min});
  const Error& why = event.outcome.error();
  if (why.code == Errc::membership_busy || why.code == Errc::not_leader || why.code == Errc::no_leader ||
      why.code == Errc::unknown_outcome) {
    announce(member, "the cluster cannot admit this member yet: " + why.message());
    return action::Pause{round_pause_max};
  }
  const std::string& name = member.self.name;
  const bool lacks_rights = why.code == Errc::unauthenticated || why.code == Errc::permission_denied;
  announce(member, "the cluster did not admit this member: " + why.message() + "; " +
                       (lacks_rights ? "set --join-user and --join-password-file to a user with the role root"
                                     : "check --advertise-client, --cert-file and --trusted-ca-file") +
                       ", or run `conclavectl member " +
                       (replaces ? "replace " + name : "add " + name + "=" + member.config.peer_address) + "`");
  member.waiting->report.state = MemberState::not_admitted;
  member.waiting->report.obstacle = "it has just seen cluster " + to_string(change_.cluster);
  return action::Pause{costly_retry};
}

Step Empty::on(Context& member, const Done<action::Pause>&) {
  return member.waiting && timer_.wants_survey(member) ? member.survey(*member.waiting) : probe(member);
}

Step Empty::on(Context& member, const Done<action::TakeSurvey>& event) {
  timer_.judge(member, event.outcome);
  return probe(member);
}

}  // namespace conclave::lifecycle
