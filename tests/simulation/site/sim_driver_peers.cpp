#include <algorithm>
#include "conclave/backup/origin.hpp"
#include "conclave/engine/member_id.hpp"
#include "site/listed_machine.hpp"

namespace conclave::sim {
namespace {

action::ListMembers::List list_for(const std::string& name, const MemberList& list, const Status& status) {
  peering::PeerResponse report{{}, {status.cluster}};
  report.membership_index = status.committed;
  for (const conclave::Member& member : list.members) {
    if (member.voter) report.voters.push_back({Incarnation(), member.name, member.peer_address, member.client_address, member.id});
    if (member.name != name) continue;
    report.asker_listed = true;
    report.asker_id = member.id;
  }
  return {{status.name, std::move(report)}, list.cluster_token};
}

}  // namespace

peering::Greeting SimDriver::greet(const protocol::PeerHello& hello) {
  const std::optional<lifecycle::OwnView> waiting = lifecycle_ ? lifecycle_->waiting() : std::nullopt;
  peering::Greeting greeting;
  if (machine_.engine() != nullptr) {
    greeting = machine_.peers().answer(hello);
  } else if (waiting) {
    const peering::Self self{.id = waiting->self.id(),
                             .id_of_name = engine::member_id(site_token, config_.name),
                             .incarnation = waiting->self.incarnation};
    greeting = peering::Peers(self).greet(hello, {.waiting = &waiting->report}, {});
    if (greeting.shows_visitor) on_visit(hello);
  }
  if (!greeting.welcome || !greeting.welcome->report) return greeting;
  if (machine_.engine() != nullptr) evidence::describe_engine(*machine_.engine(), *greeting.welcome->report);
  lifecycle_->complete(*greeting.welcome->report);
  if (hello.roll_call) machine_.deliver(engine::RollCallAsked{});
  return greeting;
}

void SimDriver::on_called(const protocol::PeerHello& hello) {
  if (greet(hello).shows_cluster) lifecycle_->note_caller({hello.name, hello.address}, hello.cluster, site_.world.now());
}

void SimDriver::probe(const action::Probe& request, OnAnswers done) {
  struct Round {
    std::vector<peering::PeerAnswer> answers;
    std::size_t open = 0;
  };
  const auto round = std::make_shared<Round>();
  const auto end = machine_.in_process([round, done = std::move(done)] {
    if (std::exchange(round->open, 0) != 0) done(round->answers);
  });
  protocol::PeerHello hello;
  hello.member = lifecycle_->identity().id();
  hello.incarnation = lifecycle_->identity().incarnation;
  hello.name = config_.name;
  hello.address = config_.peer_address;
  hello.probe = hello.inquiry = true;
  hello.roll_call = request.roll_call;
  for (const ListedMember& target : request.peers) {
    const std::size_t slot = round->answers.size();
    round->answers.push_back(peering::no_answer(target.name, "timed out"));
    ListedMachine* const peer = site_.machine_at(target.peer_address);
    if (peer == nullptr) continue;
    ++round->open;
    hello.expected_member = engine::member_id(site_token, target.name);
    const std::uint64_t stream = 2 * ++site_.connections;
    const auto answer = [=, this] {
      const auto welcome = peer->driver().greet(hello).welcome;
      const DataDirectory* data = welcome ? peer->directory() : nullptr;
      const auto take_answer = [=, this] {
        if (round->open == 0) return;
        round->answers[slot] =
            welcome ? peering::answer_in(target.name, *welcome) : peering::no_answer(target.name, "connection refused");
        if (data != nullptr) lives_[data->cluster] = data->life;
        round->open == 1 ? end() : static_cast<void>(--round->open);
      };
      site_.network.send_stream(stream + 1, peer->endpoint(), machine_.endpoint(), take_answer, [] {});
    };
    site_.network.send_stream(stream, machine_.endpoint(), peer->endpoint(), answer, [] {});
  }
  site_.world.after(round->open == 0 ? Duration(0) : lifecycle::probe_timeout, "probe ends", end);
  round->open = std::max<std::size_t>(round->open, 1);
}

void SimDriver::execute(const action::Probe& request) {
  probed_ = site_.world.now();
  probe(request, [this, number = actions_](const std::vector<peering::PeerAnswer>& answers) {
    if (number != actions_) return;
    answers_ = answers;
    const DataDirectory* closed = machine_.engine() == nullptr ? machine_.directory() : nullptr;
    for (const peering::PeerAnswer& answer : answers) {
      const ClusterLife* life =
          !answer.report || answer.report->history.timeline.is_zero() ? nullptr : lives_.at(answer.report->history.cluster);
      if (closed != nullptr && life != nullptr && life->recovered && life->parent == closed->life) saw_successor_of_ = closed;
    }
    next(lifecycle::Done<action::Probe>{answers});
  });
}

void SimDriver::connect_client(std::vector<std::string> endpoints) {
  client::SessionOptions options;
  for (const auto& other : site_.machines)
    if (other.get() != &machine_) options.endpoints.push_back(other->config().client_address);
  if (!site_.endpoints.empty()) options.endpoints = site_.endpoints;
  if (!endpoints.empty()) options.endpoints = std::move(endpoints);
  client().restart_with(options);
}

void SimDriver::close_client(lifecycle::Event outcome) {
  machine_.after(Duration(0), "request ends", [this, outcome = std::move(outcome)] {
    client().stop();
    next(outcome);
  });
}

void SimDriver::execute(const action::ListMembers&) {
  using Listed = lifecycle::Done<action::ListMembers>;
  connect_client({});
  client().submit(Ask{Ask::MemberList{}}, seconds(5), [this](const SimClient::Outcome& list) {
    if (!list) return close_client(Listed{fail(list.error())});
    client().submit(Ask{Ask::Status{}}, seconds(5), [this, list](const SimClient::Outcome& status) {
      if (!status) return close_client(Listed{fail(status.error())});
      close_client(Listed{list_for(config_.name, std::get<MemberList>(list->body), std::get<Status>(status->body))});
    });
  });
}

void SimDriver::execute(const action::ChangeMembers& request) {
  using Verb = action::ChangeMembers::Verb;
  begin_step();
  connect_client(request.endpoints);
  const auto end = [this](const SimClient::Outcome& outcome) {
    close_client(lifecycle::Done<action::ChangeMembers>{outcome ? Result<void>() : fail(outcome.error())});
  };
  client().submit(Ask{Ask::Status{}}, seconds(5), [this, request, end](const SimClient::Outcome& status) {
    if (!status) return end(status);
    if (std::get<Status>(status->body).cluster != request.cluster) return end(fail(Errc::wrong_cluster));
    client().submit(request.verb == Verb::remove_self ? Ask{Ask::MemberRemove{config_.name}}
                    : request.verb == Verb::move_self
                        ? Ask{Ask::MemberUpdate{config_.name, config_.peer_address}}
                        : Ask{Ask::MemberAdd{config_.name, config_.peer_address, request.standby, request.replica}},
                    seconds(5), end);
  });
}

doctor::Survey SimDriver::list_backup() const {
  if (!machine_.has_backup()) return {};
  return machine_.reaches_backup ? site_.backup->listing() : doctor::Survey{.answers = {}, .backup_problem = "it is not mounted"};
}

void SimDriver::survey(const lifecycle::OwnView& view, std::optional<HistoryId> keep, OnFindings done) {
  doctor::Survey listing = list_backup();
  listing.keep = keep;
  machine_.after(milliseconds(1), "survey",
                 [this, plan = std::make_shared<doctor::SurveyPlan>(plan_survey(config_, view, std::move(listing))),
                  done = std::move(done)] { continue_survey(plan, done); });
}

void SimDriver::continue_survey(const std::shared_ptr<doctor::SurveyPlan>& plan, const OnFindings& done) {
  using Plan = doctor::SurveyPlan;
  Plan::Step step = plan->next();
  for (; std::holds_alternative<Plan::Read>(step); step = plan->next()) {
    const SimBackup::Timeline* stored = site_.backup->find(std::get<Plan::Read>(step).copy.history.cluster);
    Result<doctor::StoredContent> content = fail(Errc::io_error, "it has vanished");
    if (stored != nullptr) content = doctor::StoredContent{stored->copy, backup::members_of(stored->saved.data.membership)};
    if (content) content->copy.holder = config_.name;
    if (content) content->copy.standing = std::get<Plan::Read>(step).copy.standing;
    plan->read(content);
  }
  if (const auto* findings = std::get_if<lifecycle::Findings>(&step)) return done(*findings);
  probe({std::get<Plan::Probe>(step).peers}, [this, plan, done](const std::vector<peering::PeerAnswer>& answers) {
    plan->probed(answers);
    continue_survey(plan, done);
  });
}

void SimDriver::execute(const action::TakeSurvey& request) {
  survey(request.view, request.keep, [this, number = actions_](const lifecycle::Findings& findings) {
    if (number == actions_) next(lifecycle::Done<action::TakeSurvey>{findings_ = findings});
  });
}

std::optional<lifecycle::OwnView> SimDriver::view() const {
  if (!lifecycle_) return std::nullopt;
  auto own = machine_.engine() != nullptr ? evidence::view_of(lifecycle_->identity(), *machine_.engine()) : lifecycle_->waiting();
  if (own) lifecycle_->complete(*own);
  return own;
}

void SimDriver::diagnose(std::optional<HistoryId> keep, OnFindings done) {
  if (const auto own = view()) survey(*own, keep, std::move(done));
}

}  // namespace conclave::sim
