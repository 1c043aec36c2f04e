// The frames of the handshake, up to the moment at which an attempt becomes the serving link.

#include <algorithm>

#include "link_timing.hpp"
#include "links.hpp"

namespace conclave::client {

/// One or two unknown addresses may be load balancers, which also accept connections for a member that is dead.
void Links::on_handshake_started(LinkId id) {
  Attempt* const attempt = find_attempt(id);
  if (attempt == nullptr) return;
  const auto is_there = [&](const auto& member) { return member.second == attempt->endpoint; };
  attempt->at_member = targets() >= 3 || std::ranges::count_if(addresses_, is_there) == 1;
}

void Links::on_connected(LinkId id) {
  if (find_attempt(id) == nullptr) return;
  // It names no expected cluster, so that the member of another one says who it is instead of refusing.
  protocol::ClientHello hello;
  hello.name = shared_.options.owner;
  shared_.act(Send{id, protocol::encode(hello)});
}

void Links::on_control_frame(LinkId id, const protocol::Frame& frame) {
  if (std::optional<Link>* const link = find(id)) {
    (*link)->last_received = shared_.now;
    (*link)->pinged.reset();
    (*link)->unanswered_since.reset();
  } else if (find_attempt(id) == nullptr) {
    return;
  }
  switch (frame.kind) {
    case protocol::FrameKind::ping: return shared_.act(Send{id, protocol::encode_pong(frame.id)});
    case protocol::FrameKind::farewell: {
      const auto why = protocol::decode_farewell(frame.payload);
      return cut(id, why ? *why : why.error());
    }
    case protocol::FrameKind::server_hello: return on_hello(id, frame);
    case protocol::FrameKind::reply:
      if (Attempt* const attempt = find_attempt(id)) on_attempt_reply(*attempt, frame);
      return;
    default: return;
  }
}

void Links::on_hello(LinkId id, const protocol::Frame& frame) {
  Attempt* const attempt = find_attempt(id);
  const std::string endpoint = attempt != nullptr ? attempt->endpoint : (*find(id))->endpoint;
  const auto hello = protocol::decode_server_hello(frame.payload);
  if (!hello) return cut(id, hello.error());
  if (superseded_) return cut(id, *superseded_);
  // A member without a timeline may turn out to have any, even a replaced one, so it neither serves the client nor moves it.
  if (hello->timeline.is_zero() && !shared_.timelines.own().timeline.is_zero())
    return cut(id, {Errc::no_leader, endpoint + " has not learned its timeline from a leader yet"});
  const Lineage lineage{hello->cluster, hello->timeline, hello->ancestry};
  if (shared_.timelines.relation_of(lineage) != Timelines::Relation::own) return on_other_cluster(id, endpoint, lineage);
  shared_.timelines.learn(lineage);
  adopt_file_if_it_names(endpoint);
  shared_.request_bytes_max = hello->request_bytes_max;
  if (attempt == nullptr) return;  // a hello is repeated only to name the timeline or a new limit
  if (main_ && main_->member == hello->member) main_->refused_since.reset();  // its next refusal starts another search
  if (!is_better(*attempt, *hello)) return cut(id, {Errc::no_leader, endpoint + " is no better than the member that serves"});
  if (!main_ || is_due(stalled_from()) || !is_in_zone(attempt->target)) return take_over(Attempt(*attempt), *hello);
  attempt->hello = *hello;
  ask_revision(*attempt);
}

/// A new replica accepts clients long before it has caught up. Its watches would report old events as new ones, and its local reads
/// would go back in time. The status needs no login, and even a refusal has the revision in its header.
void Links::ask_revision(Attempt& attempt) {
  attempt.ask_at.reset();
  shared_.act(Send{attempt.id, shared_.encoder.ask(shared_.next_wire_id(), Ask{Ask::Status{}})});
}

void Links::on_attempt_reply(Attempt& attempt, const protocol::Frame& frame) {
  if (!attempt.hello) return;
  const auto reply = decode_reply(frame);
  if (!reply) return cut(attempt.id, reply.error());
  if (reply->header.revision < attempt.needed) {
    attempt.ask_at = shared_.now + revision_asked_every;
    return;
  }
  const protocol::ServerHello hello = *attempt.hello;
  take_over(Attempt(attempt), hello);
}

/// A stale name may lead to another member than the one it stands for.
bool Links::is_better(const Attempt& attempt, const protocol::ServerHello& hello) const {
  if (!main_ || is_due(silent_from())) return true;
  if (hello.leader.is_zero()) return false;
  if (is_due(stalled_from())) return true;
  return !attempt.target.is_zero() && (!is_in_zone(attempt.target) || is_in_zone(hello.member));
}

/// The attempt's link serves from now on.
void Links::take_over(const Attempt& attempt, const protocol::ServerHello& hello) {
  std::erase_if(attempts_, [&](const Attempt& one) { return one.id == attempt.id; });
  drop_attempts();
  if (!main_ || is_due(stalled_from())) may_be_rolled_back_ = !revision_.is_zero();
  if (main_) next_move_ = shared_.now + move_pause;
  if (is_due(stalled_from())) {
    avoid(main_->member, failed_avoided_for);
    if (main_->costly && is_due(silent_from())) next_move_ = shared_.now + shared_.prng.between(move_pause, costly_return_within);
    if (is_due(silent_from())) be_patient(main_->member == leader_ ? leader_ : MemberId());
    retire(LinkNews::Kind::stalled, retired_max);
  } else if (main_) {
    retire(LinkNews::Kind::retired, retired_max);
  }
  if (attempt.at_member && shared_.now - attempt.since >= silent_after_max) be_patient(MemberId());
  main_ = Link{attempt.id, attempt.endpoint, hello.member, false, shared_.now, shared_.now};
  main_->costly = attempt.at_member;
  main_->silent_after = silent_after(milliseconds(hello.election_timeout_millis), shared_.now - attempt.since);
  ++connections_;
  requests_max_ = std::max<std::uint32_t>(1, hello.requests_max);
  if (!hello.leader.is_zero()) return on_leader(hello.leader);
  shared_.last_link_error = main_->endpoint + " has no leader";
}

}  // namespace conclave::client
