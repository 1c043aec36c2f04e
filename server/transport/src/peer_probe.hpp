#pragma once

#include <asio/ip/tcp.hpp>
#include <memory>
#include <string>

#include "conclave/transport/probe.hpp"
#include "hub.hpp"
#include "link.hpp"

namespace conclave::transport {

/// One question to one peer: which data directory of this member it knows.
class PeerProbe : public std::enable_shared_from_this<PeerProbe> {
 public:
  PeerProbe(Hub& hub, net::TlsContext* tls, ProbeTarget target);

  void start();
  void stop();
  [[nodiscard]] const peering::PeerAnswer& answer() const { return answer_; }
  [[nodiscard]] const ProbeTarget& target() const { return target_; }
  [[nodiscard]] bool has_ended() const { return ended_; }
  void answered(const protocol::PeerWelcome& welcome);
  /// Only the first answer or failure counts.
  void rejected(const Error& why);
  void failed(const std::string& why, bool refuses_key = false);

 private:
  using FailureKind = peering::ProbeFailure::Kind;

  /// What it means if the probe fails from now on.
  void expect_failure(FailureKind kind);
  void connect(const std::string& host, const net::Lookups::Endpoints& found);

  Hub& hub_;
  net::TlsContext* tls_;
  ProbeTarget target_;
  net::Lookups::Ticket lookup_ = 0;
  asio::ip::tcp::socket socket_;
  std::shared_ptr<Link> link_;
  peering::PeerAnswer answer_;
  bool ended_ = false;
};

}  // namespace conclave::transport
