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
    hub_.emit(engine::PeerSaid{member_, std::move(*message)});
  } else if (message.error().code != Errc::unsupported) {  // a kind of message from a newer version is dropped
    refuse(Refusal::malformed, message.error().context);
  }
}

void PeerInLink::greet(const protocol::Frame& frame) {
  auto hello = protocol::decode_peer_hello(frame.payload);
  if (!hello.has_value()) return refuse(refusal_of(hello.error().code), hello.error().context, hello.error());
  called_by_name_ = hello->probe && !hello->expected_member.is_zero() && hello->expected_member == hub_.config.id_of_name;
  if (called_by_name_) hello->expected_member = hub_.config.self;
  if (hello->probe && hello->inquiry) {
    hello->member = table_.id_of_inquirer(*hello);
    return answer_inquiry(*hello);
  }
  if (hub_.waiting) return turn_away(*hello);
  // Only a caller with the certificate of a founder may stop this member.
  if (const auto record = table_.record_of(hello->member); record && check_certificate(record->name, record->peer_address))
    table_.check_for_older_history(*hello);
  table_.meet(*hello);
  if (auto verdict = judge(*hello); !verdict.has_value()) {
    // A member that has lost its data directory learns from the welcome which one the cluster knows, one that is none any more
    // that.
    const auto record = table_.record_of(hello->member);
    const bool lost = record && !record->incarnation.is_zero() && record->incarnation != hello->incarnation;
    const bool of_us = hello->cluster == hub_.config.cluster && hello->token_hash == hub_.config.token_hash;
    if ((of_us && lost) || (verdict.error().code == Errc::wrong_member && was_removed(*hello))) welcome(*hello);
    return refuse(refusal_of(verdict.error().code), verdict.error().context, verdict.error());
  }
  welcome(*hello);
  if (hello->probe) return established(protocol::hello_bytes_max);  // the asker closes
  member_ = hello->member;
  incarnation_ = hello->incarnation;
  established(protocol::peer_bytes_max);
  count_for(member_);
  table_.heard_from(member_, std::static_pointer_cast<PeerInLink>(shared_from_this()));
}

/// The asker need not be a member. It proves as much as one does: the token, and a certificate for its address.
void PeerInLink::answer_inquiry(const protocol::PeerHello& hello) {
  auto verdict = protocol::judge(hello, hub_.identity(), Incarnation()).map([](std::uint16_t) {});
  if (verdict.has_value()) verdict = check_certificate(hello.name, hello.address);
  if (!verdict.has_value()) return refuse(refusal_of(verdict.error().code), verdict.error().context, verdict.error());
  welcome(hello);
  established(protocol::hello_bytes_max);  // the asker closes
}

void PeerInLink::turn_away(const protocol::PeerHello& hello) {
  const Config& config = hub_.config;
  if (!hello.probe && hello.token_hash == config.token_hash && hello.expected_member == config.self)
    hub_.waiting->on_called(hello.name.empty() ? remote() : hello.name, hello.address, hello.cluster);
  close(Error{Errc::no_leader, config.name + " has no data and is waiting to start"});
}

Result<void> PeerInLink::check_certificate(const std::string& name, const std::string& peer_address) const {
  if (ssl() == nullptr) return {};
  const auto address = parse_address(peer_address, true);
  if (address.has_value() && may_be_peer_at(ssl(), address->host, hub_.config.peer_tls)) return {};
  return fail(Errc::wrong_member, "the certificate is not valid for " + peer_address + ", the peer address of " + name);
}

Result<void> PeerInLink::judge(const protocol::PeerHello& hello) const {
  const auto record = table_.record_of(hello.member);
  const auto version = protocol::judge(hello, hub_.identity(), record ? record->incarnation : Incarnation());
  if (!version.has_value()) return fail(version.error());
  if (!record) return fail(Errc::wrong_member, "member " + to_string(hello.member) + " is not in the membership");
  return check_certificate(record->name, record->peer_address);
}

/// It is in a membership that is older than ours, and not in ours.
bool PeerInLink::was_removed(const protocol::PeerHello& hello) const {
  const MemberNow& now = hub_.member;
  return !hello.address.empty() && now.membership_committed && now.membership > hello.membership_index &&
         !table_.record_of(hello.member);
}

void PeerInLink::welcome(const protocol::PeerHello& hello) {
  const Config& config = hub_.config;
  const auto record = table_.record_of(hello.member);
  protocol::PeerWelcome welcome;
  welcome.features = hello.features & protocol::features_known;
  welcome.cluster = config.cluster;
  welcome.token_hash = config.token_hash;
  welcome.member = called_by_name_ ? config.id_of_name : config.self;
  welcome.incarnation = config.incarnation;
  welcome.known_incarnation = record ? record->incarnation : Incarnation();
  welcome.machine_version_max = mvcc::machine_version_max;
  welcome.has_entries = hub_.member.has_entries;
  welcome.removed = was_removed(hello);
  welcome.timeline = hub_.member.timeline;
  welcome.restored_from = hub_.member.restored_from;
  welcome.membership_index = hub_.member.membership;
  if (hello.inquiry) {
    welcome.report = hub_.waiting ? hub_.waiting->report : table_.report_to(hello.member);
    if (hub_.examiner) hub_.examiner->complete(*welcome.report);
    welcome.term = hub_.member.term;
    welcome.parent_cluster = table_.timeline().parent_cluster;
    welcome.parent_timeline = table_.timeline().parent;
    welcome.last_term = hub_.member.last.term;
    welcome.last_index = hub_.member.last.index;
  }
  send(protocol::encode(welcome));
}

void PeerInLink::on_closed(bool, const std::string& why) {
  hub_.log.debug("peer's connection gone", {{"remote", remote()}, {"why", why}});
  table_.forget(this);
}

}  // namespace conclave::transport
