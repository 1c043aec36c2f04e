#include "founding/empty_start.hpp"

#include <algorithm>

#include "founding/listed_machine.hpp"

namespace conclave::sim {
namespace {

constexpr Duration inquiry_timeout = seconds(1);
constexpr Duration round_pause_min = milliseconds(20);
constexpr Duration round_pause_max = milliseconds(500);
constexpr Duration caller_remembered = seconds(3);
constexpr Duration join_request_timeout = seconds(30);

}  // namespace

EmptyStart::EmptyStart(Site& site, ListedMachine& machine)
    : site_(site), machine_(machine), prng_(site.world.stream(8200 + machine.endpoint())) {
  client::SessionOptions options;
  options.endpoints = {machine.config().client_address};
  site.clients[machine.endpoint()] = std::make_unique<SimClient>(site, machine.endpoint(), options, 0);
  client().stop();
}

SimClient& EmptyStart::client() const { return *site_.clients.at(machine_.endpoint()); }

void EmptyStart::begin(Incarnation incarnation) {
  incarnation_ = incarnation;
  restore_from_ = site_.restore_from;
  plan_.emplace(
      lifecycle::StartPlan::Options{site_token, machine_.listed().name, incarnation, site_.members, restore_from_ != nullptr});
  ask_peers();
}

void EmptyStart::end() {
  if (std::exchange(in_step_, false)) ++site_.report.interrupted_starts;
  ++round_;
  plan_.reset();
  called_.reset();
  reason_.clear();
  client().stop();
}

void EmptyStart::on_called() {
  if (plan_) called_ = site_.world.now();
}

std::string EmptyStart::obstacle() const {
  return called_ && site_.world.now() - *called_ < caller_remembered ? "a member is running and connects to this one" : "";
}

void EmptyStart::ask_peers() {
  round_began_ = site_.world.now();
  answers_.clear();
  for (const engine::InitialMember& peer : plan_->peers()) answers_.push_back({peer.name, "timed out"});
  lives_.assign(answers_.size(), nullptr);
  open_answers_ = answers_.size();
  for (std::size_t slot = 0; slot < answers_.size(); ++slot) ask_peer(slot);
  machine_.after(inquiry_timeout, "inquiry ends", [this, round = round_] {
    if (round == round_) decide();
  });
}

void EmptyStart::ask_peer(std::size_t slot) {
  ListedMachine& peer = site_.machine_at(plan_->peers()[slot].peer_address);
  site_.network.send(machine_.endpoint(), peer.endpoint(), [this, &peer, slot, round = round_] {
    ClusterLife* const life = peer.engine() != nullptr ? peer.directory()->life : nullptr;
    const peering::PeerAnswer answer = peer.start().answer_to(machine_.config().self);
    site_.network.send(peer.endpoint(), machine_.endpoint(), [this, slot, round, life, answer] {
      if (round != round_ || answers_[slot].failure != "timed out") return;
      answers_[slot] = answer;
      lives_[slot] = life;
      if (--open_answers_ == 0) decide();
    });
  });
}

peering::PeerAnswer EmptyStart::answer_to(MemberId asker) const {
  const std::string& name = machine_.listed().name;
  if (plan_) return {name, {}, {}, {}, incarnation_, {}, {}, plan_->report(obstacle(), {})};
  if (machine_.engine() == nullptr) return {name, "connection refused"};
  protocol::PeerHello hello;
  hello.member = asker;
  hello.probe = hello.inquiry = true;
  const protocol::PeerWelcome said = machine_.peers().answer(hello).welcome.value();
  return {name, {}, said.cluster, said.timeline, said.incarnation, said.known_incarnation, said.membership_index, said.report};
}

void EmptyStart::decide() {
  ++round_;
  std::visit([this](const auto& step) { carry_out(step); }, plan_->next(answers_, obstacle()));
}

void EmptyStart::carry_out(const lifecycle::start::Wait& step) {
  pause_ = step.reason == reason_ ? std::min(2 * pause_, round_pause_max) : round_pause_min;
  if (std::exchange(reason_, step.reason) != step.reason) machine_.note("waits: " + reason_);
  machine_.after(pause_, "ask again", [this] { ask_peers(); });
}

void EmptyStart::create_directory(std::function<void()> create) {
  plan_.reset();
  machine_.after(prng_.between(milliseconds(1), milliseconds(300)), "create directory", [this, create = std::move(create)] {
    in_step_ = false;
    create();
  });
}

void EmptyStart::carry_out(const lifecycle::start::Found& step) {
  // A late answer can still lead a member into a cluster that is gone. Such a directory is younger than this round.
  for (const auto& other : site_.machines) {
    require(other->directory() == nullptr || other->directory()->created >= round_began_,
            [&] { return machine_.listed().name + " founds a cluster although " + other->listed().name + " has data"; });
  }
  machine_.note(reason_ = restore_from_ != nullptr ? "restores" : "founds");
  in_step_ = true;
  site_.on_step(machine_);
  if (restore_from_ == nullptr) {
    return create_directory([this, step] {
      ++site_.report.foundings;
      machine_.create(step.cluster, site_.oracle.begin(nullptr), step.membership);
      machine_.run_engine({});
    });
  }
  // The ports stay open, and say "empty", while the backup is written to the directory.
  machine_.after(prng_.between(milliseconds(1), seconds(1)), "restored", [this, step] {
    ++site_.report.listed_restores;
    machine_.restore(step.cluster, step.membership, *restore_from_);
    create_directory([this] { machine_.run_engine({}); });
  });
}

void EmptyStart::carry_out(const lifecycle::start::Join& step) {
  // Of two histories with one cluster id the directory may get the wrong one here; ListedMachine::receive corrects that.
  const auto peer = std::ranges::find(answers_, step.cluster, &peering::PeerAnswer::cluster);
  ClusterLife* const life = lives_[static_cast<std::size_t>(peer - answers_.begin())];
  const bool is_founder = std::ranges::count(answers_, incarnation_, &peering::PeerAnswer::known_incarnation) != 0;
  machine_.note(reason_ = "joins");
  in_step_ = true;
  site_.on_step(machine_);
  create_directory([this, step, life, is_founder] {
    machine_.create(step.cluster, *life, step.bootstrap).rejoining = !is_founder;
    machine_.run_engine(step.let_in_at);
  });
}

void EmptyStart::carry_out(const lifecycle::start::RequestAdmission& step) {
  machine_.note(reason_ = step.replace ? "requests its lost place" : "requests a place");
  in_step_ = true;
  site_.on_step(machine_);
  client::SessionOptions options;
  options.endpoints = step.endpoints;
  client().restart_with(options);
  client().submit(Ask{Ask::Status{}}, join_request_timeout, [this, step](const SimClient::Outcome& status) {
    if (!status || std::get<Status>(status->body).cluster != step.cluster) return request_ended(round_pause_max);
    if (!step.replace) return add_self(step.standby);
    client().submit(
        Ask{Ask::MemberRemove{machine_.listed().name}}, join_request_timeout,
        [this, step](const SimClient::Outcome& removed) { removed ? add_self(step.standby) : request_ended(round_pause_max); });
  });
}

void EmptyStart::add_self(bool standby) {
  client().submit(Ask{Ask::MemberAdd{machine_.listed().name, machine_.listed().peer_address, standby}}, join_request_timeout,
                  [this](const SimClient::Outcome& added) { request_ended(added ? round_pause_min : round_pause_max); });
}

void EmptyStart::request_ended(Duration pause) {
  in_step_ = false;
  machine_.after(Duration(0), "request ends", [this] { client().stop(); });
  machine_.after(pause, "ask again", [this] { ask_peers(); });
}

}  // namespace conclave::sim
