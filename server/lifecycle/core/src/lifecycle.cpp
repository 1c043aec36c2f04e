#include "conclave/lifecycle_core/lifecycle.hpp"
#include <algorithm>
#include <utility>
#include "conclave/base/assert.hpp"
#include "conclave/doctor/wording.hpp"
#include "conclave/raft/membership_change.hpp"
#include "states.hpp"

namespace conclave::lifecycle {

Result<Order> order_for(const Findings& findings, const advice::Plan& plan, const std::string& user) {
  using Advice = Diagnosis::Step;
  const Diagnosis& diagnosis = findings.diagnosis;
  const PeerAnswer& self = findings.survey.answers.back();
  const bool is_asked = diagnosis.step == Advice::recover || diagnosis.step == Advice::evict || diagnosis.step == Advice::reclaim;
  if (!is_asked || std::ranges::count(diagnosis.targets, self.name) == 0 || plan_of(findings.survey, diagnosis) != plan)
    return fail(Errc::invalid_argument,
                "the copies that " + self.name + " sees are not those that you accepted; run the command again");
  // A damaged member keeps exiting, so it may be silent at the next survey. The loss of its writes is a part of this order.
  std::vector<std::string> accepted = diagnosis.unseen;
  for (const PeerAnswer& answer : findings.survey.answers)
    if (answer.report && answer.report->state == MemberState::damaged) accepted.push_back(answer.name);
  const std::string loses = loss_text(diagnosis);
  return Order{
      diagnosis.step == Advice::recover ? Order::Kind::recover : Order::Kind::set_aside,
      {RecoveryOrder::Origin::command, std::move(accepted), diagnosis.newest->history.cluster, findings.survey.keep},
      "conclavectl recover" + (user.empty() ? "" : " by " + user) + " accepts the loss of " + (loses.empty() ? "nothing" : loses),
      diagnosis.step == Advice::evict ? data_in(self)->history.cluster : ClusterId()};
}

doctor::SurveyPlan plan_survey(const Config& config, OwnView view, doctor::Survey listing) {
  const doctor::SurveyPlan::Options options{known_members(config, view.self), config.standbys, config.peer_address};
  return {options, std::move(view), std::move(listing)};
}

struct Lifecycle::Parts {
  Context member;
  State state{};

  Step handle(const Event& event) {
    const auto dispatch = [this](auto& current, const auto& happened) -> std::optional<Step> {
      if constexpr (requires { current.on(member, happened); }) return current.on(member, happened);
      return std::nullopt;
    };
    std::optional<Step> step = std::visit(dispatch, state, event);
    CONCLAVE_ASSERT(step.has_value());  // the event answers an action of this state
    return std::move(*step);
  }
};

Lifecycle::Lifecycle(Config config, LogSink& log) : parts_(new Parts{{std::move(config), log}}) {}
Lifecycle::~Lifecycle() = default;

Action Lifecycle::next(const Event& event, Instant now) {
  Context& member = parts_->member;
  CONCLAVE_ASSERT(now >= member.now);
  member.now = now;
  std::erase_if(member.callers, [now](const auto& caller) { return now - caller.second.called >= callers_remembered; });
  // A visitor calls again after a pause and a probe, each of which may take an election timeout.
  const Duration visits_remembered = callers_remembered + 2 * member.config.election_timeout;
  std::erase_if(member.visitors, [&](const auto& visitor) { return now - visitor.second.called >= visits_remembered; });
  Step step = parts_->handle(event);
  while (State* const entered = std::get_if<State>(&step)) {
    parts_->state = std::move(*entered);
    step = parts_->handle(Begin{});
  }
  return std::get<Action>(std::move(step));
}

void Lifecycle::note_caller(const ListedMember& caller, ClusterId cluster, Instant now) {
  auto& callers = parts_->member.callers;
  if (callers.size() < raft::members_max || callers.contains(caller.name)) callers[caller.name] = {caller, cluster, now};
}

bool Lifecycle::note_visitor(const ListedMember& visitor, Instant now) {
  auto& visitors = parts_->member.visitors;
  if (visitors.size() >= raft::members_max && !visitors.contains(visitor.name)) return false;
  return visitors.insert_or_assign(visitor.name, Context::Caller{visitor, {}, now}).second;
}

void Lifecycle::take(Order order) {
  // A recovery that is under way ends by its own survey.
  if (std::holds_alternative<Recovering>(parts_->state) && order.kind != Order::Kind::recover) return;
  parts_->member.order = std::move(order);
  parts_->member.refusal.clear();
}

const Identity& Lifecycle::identity() const { return parts_->member.self; }

std::optional<OwnView> Lifecycle::waiting() const { return parts_->member.waiting; }
bool Lifecycle::has_announced() const { return !parts_->member.announced.empty(); }
void Lifecycle::complete(PeerReport& report) const { parts_->member.complete(report); }
void Lifecycle::complete(OwnView& view) const { parts_->member.complete(view); }
const std::string& Lifecycle::refusal() const { return parts_->member.refusal; }

}  // namespace conclave::lifecycle
