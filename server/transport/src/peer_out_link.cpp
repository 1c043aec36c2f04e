#include "peer_out_link.hpp"

#include "peer_table.hpp"

namespace conclave::transport {

using protocol::FrameKind;

PeerOutLink::PeerOutLink(Hub& hub, PeerTable& table, PeerLane& lane, Stream stream, std::size_t queue_bytes_max)
    : Link(hub, std::move(stream),
           {.port = "to " + lane.peer().name,
            .accepted = false,
            .queue_bytes_max = queue_bytes_max,
            .ping_interval = hub.config.limits.peer_ping_interval,
            .silence_max = hub.config.limits.peer_silence_max,
            .times_round_trips = lane.kind() == PeerLane::Kind::main}),
      table_(table),
      lane_(&lane) {}

void PeerOutLink::on_secured() {
  if (lane_ == nullptr) return;
  if (ssl() != nullptr) {
    const unsigned char* name = nullptr;
    unsigned int size = 0;
    SSL_get0_alpn_selected(ssl(), &name, &size);
    if (size == 0) return refuse(Refusal::version_mismatch, "the peer did not negotiate conclave/1 (TLS ALPN); check the peer address");
  }
  sent_ = table_.rules().hello_to(lane_->peer().id, hub_.member);
  send(protocol::encode(sent_));
}

void PeerOutLink::on_frame(protocol::Frame frame) {
  if (frame.kind == FrameKind::farewell) {
    const auto why = protocol::decode_farewell(frame.payload);
    farewell_ = why.has_value() ? why->message() : "farewell";
    return close(std::nullopt);
  }
  if (!is_established() && frame.kind == FrameKind::peer_welcome) return welcomed(frame);
  refuse(Refusal::malformed, "unexpected frame type in the peer's response");
}

void PeerOutLink::welcomed(const protocol::Frame& frame) {
  const auto welcome = protocol::decode_peer_welcome(frame.payload);
  if (!welcome.has_value()) return rejected(welcome.error());
  if (lane_ == nullptr) return;
  const peering::Welcomed verdict = table_.rules().welcomed(lane_->address(), sent_, *welcome, hub_.member);
  table_.stop_member_if(verdict.rejection);
  if (!verdict.link) return rejected(verdict.link.error());
  established(protocol::hello_bytes_max);
  count_for(sent_.expected_member);
  if (lane_ != nullptr) lane_->link_up(welcome->incarnation);
}

void PeerOutLink::rejected(const Error& why) { refuse(refusal_of(why.code), why.context, why); }

void PeerOutLink::on_closed(bool by_other_side, const std::string& why) {
  if (lane_ == nullptr) return;
  PeerLane* lane = std::exchange(lane_, nullptr);
  lane->link_down(this, is_established(), by_other_side || !farewell_.empty(), farewell_.empty() ? why : farewell_);
}

}  // namespace conclave::transport
