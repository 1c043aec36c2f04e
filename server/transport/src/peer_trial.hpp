#pragma once

#include <memory>
#include <vector>

#include "peer_probe.hpp"

namespace conclave::transport {

/// Tries new TLS files on the other members, because only a handshake shows which authorities they trust and use. Each member is
/// also probed with the current files, so that one which is down or broken does not count against the new files.
class PeerTrial {
 public:
  /// Starts the probes. Both contexts outlive the trial.
  PeerTrial(Hub& hub, const std::vector<ProbeTarget>& peers, net::TlsContext& current, net::TlsContext& next);
  ~PeerTrial();
  PeerTrial(const PeerTrial&) = delete;
  PeerTrial& operator=(const PeerTrial&) = delete;

  [[nodiscard]] bool has_ended() const;
  /// Whether any member works with the new files. Fails if fewer do than with the current files.
  [[nodiscard]] Result<bool> outcome() const;

 private:
  struct Probes {
    std::shared_ptr<PeerProbe> current;
    std::shared_ptr<PeerProbe> next;
  };

  Hub& hub_;
  Instant deadline_;
  std::vector<Probes> peers_;
};

}  // namespace conclave::transport
