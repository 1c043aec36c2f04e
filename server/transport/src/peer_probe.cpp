#include "peer_probe.hpp"

#include <asio/connect.hpp>

#include "conclave/base/address.hpp"
#include "conclave/mvcc/machine.hpp"
#include "conclave/protocol/handshake.hpp"

namespace conclave::transport {
namespace {

class ProbeLink final : public Link {
 public:
  ProbeLink(Hub& hub, Stream stream, std::weak_ptr<PeerProbe> probe)
      : Link(hub, std::move(stream),
             {.port = "probe",
              .accepted = false,
              .queue_bytes_max = 4 * protocol::hello_bytes_max,
              .ping_interval = hub.config.limits.peer_ping_interval,
              .silence_max = hub.config.limits.peer_silence_max}),
        probe_(std::move(probe)) {}

 private:
  void on_secured() override {
    const auto probe = probe_.lock();
    if (probe == nullptr) return;
    const Config& config = hub_.config;
    protocol::PeerHello hello;
    hello.token_hash = config.token_hash;
    hello.cluster = config.cluster;
    hello.member = config.self;
    hello.incarnation = config.incarnation;
    hello.expected_member = probe->target().id;
    hello.machine_version_max = mvcc::machine_version_max;
    hello.probe = true;
    hello.inquiry = config.cluster.is_zero();
    if (hello.inquiry) {
      hello.name = config.name;
      hello.address = config.address;
      hello.roll_call = probe->target().roll_call;
    }
    send(protocol::encode(hello));
  }

  void on_frame(protocol::Frame frame) override {
    const auto probe = probe_.lock();
    if (probe != nullptr && frame.kind == protocol::FrameKind::farewell) {
      if (const auto why = protocol::decode_farewell(frame.payload)) probe->rejected(*why);
    }
    if (probe == nullptr || frame.kind != protocol::FrameKind::peer_welcome) return close(std::nullopt);
    const auto welcome = protocol::decode_peer_welcome(frame.payload);
    const bool of_us = welcome.has_value() && welcome->token_hash == hub_.config.token_hash &&
                       (hub_.config.cluster.is_zero() || welcome->cluster == hub_.config.cluster) &&
                       welcome->member == probe->target().id;
    if (of_us) probe->answered(*welcome);
    close(std::nullopt);
  }

  void on_closed(bool, const std::string& why) override {
    if (const auto probe = probe_.lock()) probe->failed(why, is_revoked_by_peer());
  }

  std::weak_ptr<PeerProbe> probe_;
};

}  // namespace

PeerProbe::PeerProbe(Hub& hub, net::TlsContext* tls, ProbeTarget target)
    : hub_(hub), tls_(tls), target_(std::move(target)), socket_(hub.io), answer_(peering::no_answer(target_.name, target_.peer_address + ": timed out")) {}

void PeerProbe::answered(const protocol::PeerWelcome& welcome) {
  peering::PeerAnswer answer = peering::answer_in(target_.name, welcome);
  if (hub_.config.cluster.is_zero() && answer.report && !welcome.report) return failed("the response has no report");
  if (!std::exchange(ended_, true)) answer_ = std::move(answer);
}

void PeerProbe::expect_failure(FailureKind kind) {
  if (!ended_) answer_.report.error().kind = kind;
}

void PeerProbe::failed(const std::string& why, bool refuses_key) {
  if (refuses_key) expect_failure(FailureKind::revoked_key);
  if (!std::exchange(ended_, true)) answer_.report.error().text = target_.peer_address + ": " + why;
}

void PeerProbe::rejected(const Error& why) {
  // An inquiry names no cluster, so only its token can be wrong.
  if (why.code == Errc::wrong_cluster && hub_.config.cluster.is_zero()) expect_failure(FailureKind::wrong_token);
  failed("rejected by the peer: " + why.context);
}

void PeerProbe::start() {
  const auto address = parse_address(target_.peer_address);
  if (!address.has_value()) return;
  expect_failure(FailureKind::unresponsive);  // until the name servers respond
  lookup_ = hub_.lookups.find(address->host, address->port,
                              [self = shared_from_this(), host = address->host](const Result<net::Lookups::Endpoints>& found) {
                                self->expect_failure(FailureKind::absent);
                                if (!found) return self->failed(found.error().context);
                                self->connect(host, *found);
                              });
}

void PeerProbe::connect(const std::string& host, const net::Lookups::Endpoints& found) {
  asio::async_connect(socket_, found, [self = shared_from_this(), host](std::error_code failed, const auto&) {
    if (failed) return self->failed(failed.message());
    if (!self->socket_.is_open()) return;  // after stop() the TLS context may be gone
    self->expect_failure(FailureKind::unresponsive);
    SslPtr ssl = self->tls_ == nullptr ? nullptr : self->tls_->connecting(host);
    self->link_ = std::make_shared<ProbeLink>(self->hub_, Stream(std::move(self->socket_), std::move(ssl)), self);
    self->link_->start();
  });
}

void PeerProbe::stop() {
  hub_.lookups.forget(lookup_);
  std::error_code ignored;
  socket_.close(ignored);
  if (const auto link = std::exchange(link_, nullptr)) link->close(std::nullopt);
}

}  // namespace conclave::transport
