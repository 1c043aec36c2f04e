#include "peer_in_link.hpp"

#include "conclave/base/address.hpp"
#include "peer_table.hpp"

namespace conclave::transport {

using protocol::FrameKind;

PeerInLink::PeerInLink(Hub& hub, PeerTable& table, Stream stream)
    : Link(hub, std::move(stream),
           {.port = "peer",
            .accepted = true,
            .queue_bytes_max = protocol::hello_bytes_max * 4,  // only a welcome, pongs and a farewell go this way
            .ping_interval = hub.config.limits.peer_ping_interval,
            .silence_max = hub.config.limits.peer_silence_max}),
      table_(table) {}

void PeerInLink::on_frame(protocol::Frame frame) {
  if (!is_established()) {
    if (frame.kind == FrameKind::peer_hello) return greet(frame);
    return refuse(Refusal::malformed, "the first frame is not a peer handshake");
  }
  if (frame.kind == FrameKind::farewell) return close(std::nullopt);
  if (frame.kind != FrameKind::peer_message || member_.is_zero())
    return refuse(Refusal::malformed, "unexpected frame type from a peer");
  auto message = codec::decode_peer(frame);
  if (message.has_value()) {
    if (table_.rules().admits(member_, incarnation_, *message)) hub_.emit(engine::PeerSaid{member_, std::move(*message)});
  } else if (message.error().code != Errc::unsupported) {  // a kind of message from a newer version is dropped
    refuse(Refusal::malformed, message.error().context);
  }
}

void PeerInLink::greet(const protocol::Frame& frame) {
  auto hello = protocol::decode_peer_hello(frame.payload);
  if (!hello.has_value()) return refuse(refusal_of(hello.error().code), hello.error().context, hello.error());
  const peering::Greeting greeting = table_.greet(*hello, std::bind_front(&PeerInLink::is_certified_for, this));
  if (greeting.welcome) send(protocol::encode(*greeting.welcome));
  if (greeting.shows_cluster) hub_.waiting->on_called(hello->name.empty() ? remote() : hello->name, hello->address, hello->cluster);
  // A removed member calls to learn of its removal, which is no reason for a warning.
  if (greeting.kind == peering::Greeting::Kind::refuse && greeting.welcome && greeting.welcome->removed) {
    hub_.count(Refusal::wrong_member);
    return close(greeting.refusal);
  }
  switch (greeting.kind) {
    case peering::Greeting::Kind::refuse: return refuse(refusal_of(greeting.refusal.code), greeting.refusal.context, greeting.refusal);
    case peering::Greeting::Kind::wait: return close(greeting.refusal);
    case peering::Greeting::Kind::probe: return established(protocol::hello_bytes_max);
    case peering::Greeting::Kind::link: break;
  }
  member_ = hello->member;
  incarnation_ = hello->incarnation;
  established(protocol::peer_bytes_max);
  count_for(member_);
  table_.heard_from(member_, std::static_pointer_cast<PeerInLink>(shared_from_this()));
}

bool PeerInLink::is_certified_for(const std::string& peer_address) const {
  if (ssl() == nullptr) return true;
  const auto address = parse_address(peer_address, true);
  return address.has_value() && may_be_peer_at(ssl(), address->host, hub_.config.peer_tls);
}

void PeerInLink::on_closed(bool, const std::string& why) {
  hub_.log.debug("peer's connection gone", {{"remote", remote()}, {"why", why}});
  table_.forget(this);
}

}  // namespace conclave::transport
