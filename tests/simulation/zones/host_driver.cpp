#include "zones/host_driver.hpp"
#include <utility>

namespace conclave::sim::zones {

namespace action = lifecycle::action;
using lifecycle::Done;

HostDriver::HostDriver(EngineCluster& cluster, Fleet& fleet, Host& host, ZonesReport& report)
    : cluster_(cluster), fleet_(fleet), host_(host), node_(*host.node), report_(report) {
  node_.on_rejected = [this](const peering::Rejection& rejection) {
    if (!host_.deployed) return node_.leave();
    if (is_current() && serves_) stop_engine(rejection.why, rejection.how);
  };
}

bool HostDriver::is_current() const {
  return lifecycle_ && !is_interrupted_ && host_.deployed && host_.powered &&
         left_as_ == std::tuple(node_.crashes(), node_.is_up(), node_.is_gone(), host_.flags);
}

void HostDriver::poll() {
  if (is_current()) return;
  const bool had_closed_data = lifecycle_ && !std::get<1>(left_as_);
  if (!host_.deployed || !host_.powered || !(node_.is_up() || node_.is_gone() || had_closed_data)) return;
  lifecycle::Config config{.name = host_.name,
                           .token = "",
                           .peer_address = node_.address(),
                           .standby = host_.flags != Role::voter,
                           .replica = host_.flags == Role::replica,
                           .election_timeout = node_.config().election_timeout};
  for (const Host& host : fleet_.hosts())
    if (!host.broken) config.members.push_back({host.name, host.node->address()});
  lifecycle_.emplace(std::move(config), log_);
  serves_ = is_interrupted_ = false;
  finish(lifecycle::Begin{});
}

void HostDriver::finish(const lifecycle::Event& event, Duration delay) {
  left_as_ = {node_.crashes(), node_.is_up(), node_.is_gone(), host_.flags};
  cluster_.shared().world.after(delay, "action", [this, event, number = ++actions_] {
    if (number != actions_) return;
    if (!is_current()) return static_cast<void>(is_interrupted_ = true);
    if (node_.is_paused()) return finish(event, milliseconds(100));
    std::visit([this](const auto& request) { this->execute(request); }, lifecycle_->next(event, cluster_.shared().world.now()));
  });
}

bool HostDriver::reaches(const EngineNode& other) const {
  const Network& network = cluster_.shared().network;
  return other.is_up() && !other.is_paused() && !network.is_cut(node_.id().value(), other.id().value()) &&
         !network.is_cut(other.id().value(), node_.id().value());
}

void HostDriver::execute(const action::Pause& request) { finish(Done<action::Pause>{}, request.span); }

void HostDriver::execute(const action::Inspect&) {
  action::Inspect::Contents contents;
  if (!node_.is_gone()) contents.owner = {host_.name, "", node_.config().cluster, node_.id()};
  finish(Done<action::Inspect>{contents});
}

void HostDriver::execute(const action::ReserveIncarnation&) {
  finish(Done<action::ReserveIncarnation>{node_.config().incarnation.next()});
}

/// The note is dropped, because --members lists every host.
void HostDriver::execute(const action::RecordPeers&) { finish(Done<action::RecordPeers>{}, Duration(0)); }

void HostDriver::execute(const action::Load&) {
  finish(Done<action::Load>{action::Load::Contents{node_.storage().newest_membership(), node_.config().incarnation}}, Duration(0));
}

void HostDriver::execute(const action::GiveUp&) {
  node_.leave();
  finish(Done<action::GiveUp>{});
}

void HostDriver::execute(const action::Probe& request) {
  protocol::PeerHello hello;
  hello.member = node_.id();
  hello.name = host_.name;
  hello.probe = hello.inquiry = true;
  std::vector<peering::PeerAnswer> answers;
  for (const ListedMember& target : request.peers) {
    EngineNode& peer = *fleet_.host(target.name).node;
    answers.push_back(peering::no_answer(target.name, "timed out"));
    if (!reaches(peer)) continue;
    answers.back() =
        peering::answer_in(target.name, peer.peers().greet(hello, {}, peering::member_now(*peer.engine())).welcome.value());
    evidence::describe_engine(*peer.engine(), *answers.back().report);
  }
  finish(Done<action::Probe>{std::move(answers)});
}

/// The reply is lost, so the member must look what has become of its request.
void HostDriver::execute(const action::ChangeMembers& request) {
  if (const EngineNode* leader = fleet_.settled_leader(); leader != nullptr && reaches(*leader)) {
    cluster_.ask(leader->id().value(),
                 request.verb == action::ChangeMembers::Verb::remove_self
                     ? engine::ClientBody(engine::MemberRemoveRequest{host_.name})
                     : engine::MemberAddRequest{host_.name, node_.address(), request.standby, request.replica});
  }
  finish(Done<action::ChangeMembers>{fail(Errc::unknown_outcome)});
}

void HostDriver::execute(const action::Serve& request) {
  if (host_.broken) return finish(Done<action::Serve>{fail(Errc::io_error)}, seconds(1));
  if (node_.is_gone()) {
    cluster_.shared().world.trace().note(host_.name + " joins");
    node_.reinstall(request.bootstrap, host_.zone);
    node_.let_in_at(lifecycle_->identity().let_in_at);
    if (std::exchange(host_.has_joined, true)) ++report_.rejoins;
  }
  if (!node_.is_up()) node_.boot();
  serves_ = true;
  finish(Done<action::Serve>{node_.config().incarnation}, Duration(0));
}

void HostDriver::execute(const action::Observe&) {
  action::Observe::Outcome observed{evidence::view_of(lifecycle_->identity(), *node_.engine())};
  for (const Host& host : fleet_.hosts())
    if (reaches(*host.node)) observed.traffic[host.node->id()] = actions_;
  finish(Done<action::Observe>{std::move(observed)}, Duration(0));
}

void HostDriver::execute(const action::Stop& request) { stop_engine(request.why.value(), {}); }

void HostDriver::stop_engine(const Error& why, std::optional<peering::Disowned> how) {
  const lifecycle::OwnView view = evidence::view_of(lifecycle_->identity(), *node_.engine());
  node_.crash();
  serves_ = false;
  finish(Done<action::Stop>{{why, false, how, view}});
}

/// Without a declaration it is the operator who starts a removed member anew.
void HostDriver::execute(const action::Exit&) {
  node_.leave();
  lifecycle_.reset();
}

}  // namespace conclave::sim::zones
