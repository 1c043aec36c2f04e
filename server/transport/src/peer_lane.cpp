#include "peer_lane.hpp"

#include <netinet/tcp.h>

#include <algorithm>
#include <asio/connect.hpp>

#include "conclave/base/address.hpp"
#include "peer_table.hpp"

namespace conclave::transport {
namespace {

/// What the system may hold unsent: urgent frames cannot overtake it.
constexpr int unsent_bytes_max = 128 * 1024;

using NotSentLowWater = asio::detail::socket_option::integer<IPPROTO_TCP, TCP_NOTSENT_LOWAT>;

}  // namespace

PeerLane::PeerLane(Hub& hub, PeerTable& table, const raft::Member& peer, Kind kind)
    : hub_(hub), table_(table), peer_(peer), kind_(kind), pause_(hub.config.limits.reconnect_min), timer_(hub.io) {}

void PeerLane::start() {
  if (kind_ == Kind::main) dial();
}

void PeerLane::renew(const raft::Member& peer) {
  const bool moves = peer.peer_address != peer_.peer_address;
  peer_ = peer;
  if (moves && state_ != State::up) {  // a link that is up lasts until the peer has moved
    outage_.reset();
    failures_ = 0;
    stop();
    return start();
  }
  if (state_ != State::up || peer.incarnation.is_zero() || peer.incarnation == incarnation_) return;
  const auto link = link_;
  link->close(Error{Errc::wrong_member, "the member is registered with another data directory"});
}

void PeerLane::stop() {
  ++attempt_;
  timer_.cancel();
  hub_.lookups.forget(lookup_);
  state_ = State::idle;
  if (link_ == nullptr) return;
  const auto link = std::exchange(link_, nullptr);
  link->detach();
  link->close(Error{Errc::cancelled, "the sender closed this connection"});
}

// --- Sending ---

void PeerLane::send(protocol::OutFrame frame, Outbox::Options options) {
  if (state_ == State::up) {
    sent_ = Hub::now();
    if (!link_->send(std::move(frame), options)) table_.dropped(peer_.id);
    return;
  }
  if (kind_ == Kind::main || waiting_bytes_ + frame.size() > hub_.config.limits.bulk_queue_bytes_max)
    return table_.dropped(peer_.id);
  waiting_bytes_ += frame.size();
  waiting_.push_back(std::move(frame));
  if (state_ == State::idle) dial();
}

void PeerLane::drop_waiting() {
  if (waiting_.empty()) return;
  waiting_.clear();
  waiting_bytes_ = 0;
  table_.dropped(peer_.id);
}

// --- Dialling ---

void PeerLane::hurry() {
  failures_ = 0;
  pause_ = hub_.config.limits.reconnect_min;
  // A peer that is back may have another address, while the old one swallows the attempt until its deadline.
  if (state_ == State::pausing || (state_ == State::dialling && !connecting_.expired())) dial();
}

void PeerLane::dial() {
  ++attempt_;
  std::error_code ignored;
  if (const auto socket = std::exchange(connecting_, {}).lock()) socket->close(ignored);
  state_ = State::dialling;
  timer_.expires_after(hub_.config.limits.handshake_deadline);
  timer_.async_wait([weak = weak_from_this(), attempt = attempt_](std::error_code cancelled) {
    const auto self = weak.lock();
    if (cancelled || self == nullptr || self->attempt_ != attempt || self->state_ != State::dialling) return;
    ++self->attempt_;
    self->hub_.lookups.forget(self->lookup_);
    self->failed("connection timed out");
  });
  address_ = table_.rules().address_to_dial(peer_.id, failures_);
  const auto address = parse_address(address_);
  if (!address.has_value()) return failed("invalid peer address " + address_ + ": " + address.error().context);
  host_ = address->host;
  lookup_ = hub_.lookups.find(
      address->host, address->port, [weak = weak_from_this(), attempt = attempt_](const Result<net::Lookups::Endpoints>& found) {
        const auto self = weak.lock();
        if (self == nullptr || self->attempt_ != attempt) return;
        if (!found) return self->failed("cannot resolve " + self->address_ + ": " + found.error().context);
        self->connect(*found);
      });
}

void PeerLane::connect(const std::vector<asio::ip::tcp::endpoint>& endpoints) {
  auto socket = std::make_shared<asio::ip::tcp::socket>(hub_.io);
  connecting_ = socket;
  asio::async_connect(*socket, endpoints,
                      [weak = weak_from_this(), attempt = attempt_, socket](std::error_code failed, const auto&) {
                        const auto self = weak.lock();
                        if (self == nullptr || self->attempt_ != attempt) return;
                        if (failed) return self->failed(failed.message());
                        self->open(std::move(*socket));
                      });
}

void PeerLane::open(asio::ip::tcp::socket socket) {
  timer_.cancel();
  state_ = State::opening;
  std::error_code ignored;
  socket.set_option(NotSentLowWater(unsent_bytes_max), ignored);
  SslPtr ssl = table_.tls() == nullptr ? nullptr : table_.tls()->connecting(host_);
  const Limits& limits = hub_.config.limits;
  const std::size_t queue_bytes_max = kind_ == Kind::main ? limits.peer_queue_bytes_max : limits.bulk_queue_bytes_max;
  link_ = std::make_shared<PeerOutLink>(hub_, table_, *this, Stream(std::move(socket), std::move(ssl)), queue_bytes_max);
  const auto link = link_;  // starting may end it
  link->start();
}

void PeerLane::link_up(Incarnation incarnation) {
  state_ = State::up;
  incarnation_ = incarnation;
  pause_ = hub_.config.limits.reconnect_min;
  outage_.reset();
  failures_ = 0;
  ++hub_.counters.peer_links_opened;
  if (kind_ == Kind::main) {
    hub_.log.info("connected to peer", {{"peer", peer_.name}, {"address", address_}});
    return table_.lane_up(peer_.id, incarnation);
  }
  sent_ = Hub::now();
  for (protocol::OutFrame& frame : std::exchange(waiting_, {})) link_->send(std::move(frame), {});
  waiting_bytes_ = 0;
  watch_idle();
}

void PeerLane::watch_idle() {
  timer_.expires_after(hub_.config.limits.bulk_idle_max);
  timer_.async_wait([weak = weak_from_this(), attempt = attempt_](std::error_code cancelled) {
    const auto self = weak.lock();
    if (cancelled || self == nullptr || self->attempt_ != attempt || self->state_ != State::up) return;
    if (Hub::now() - self->sent_ < self->hub_.config.limits.bulk_idle_max) return self->watch_idle();
    self->stop();
  });
}

void PeerLane::link_down(const PeerOutLink* link, bool was_up, bool by_other_side, const std::string& why) {
  if (link != link_.get()) return;
  link_.reset();
  if (was_up && kind_ == Kind::main) {
    hub_.log.info("connection to peer lost", {{"peer", peer_.name}, {"why", why}});
    table_.lane_down(peer_.id, by_other_side);
    return pause();
  }
  if (was_up) table_.dropped(peer_.id);  // what was queued on the link is gone
  failed(why);
}

void PeerLane::failed(const std::string& why) {
  // A peer that is down would fill the log with the same line. One that only starts or restarts is no reason for a warning.
  constexpr Duration warn_after = seconds(10);
  const std::initializer_list<LogField> fields = {{"peer", peer_.name}, {"address", address_}, {"why", why}};
  if (!outage_) {
    outage_ = Outage{Hub::now()};
    hub_.log.info("cannot connect to peer, trying on", fields);
  } else if (Hub::now() - outage_->since >= warn_after && !std::exchange(outage_->warned, true)) {
    hub_.log.warning("cannot connect to peer, trying on", fields);
  }
  ++failures_;
  drop_waiting();
  pause();
}

void PeerLane::pause() {
  ++attempt_;
  if (kind_ == Kind::bulk) {  // dialled again when there is something to send
    state_ = State::idle;
    return;
  }
  state_ = State::pausing;
  timer_.expires_after(hub_.prng.between(pause_ / 2, pause_));
  pause_ = std::min(2 * pause_, hub_.config.limits.reconnect_max);
  timer_.async_wait([weak = weak_from_this(), attempt = attempt_](std::error_code cancelled) {
    const auto self = weak.lock();
    if (!cancelled && self != nullptr && self->attempt_ == attempt && self->state_ == State::pausing) self->dial();
  });
}

}  // namespace conclave::transport
