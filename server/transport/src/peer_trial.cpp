#include "peer_trial.hpp"

#include <algorithm>

namespace conclave::transport {

PeerTrial::PeerTrial(Hub& hub, const std::vector<ProbeTarget>& peers, net::TlsContext& current, net::TlsContext& next)
    : hub_(hub), deadline_(hub.patience() + hub.config.limits.handshake_deadline) {
  for (const ProbeTarget& peer : peers) {
    peers_.push_back({std::make_shared<PeerProbe>(hub, &current, peer), std::make_shared<PeerProbe>(hub, &next, peer)});
    peers_.back().current->start();
    peers_.back().next->start();
  }
}

PeerTrial::~PeerTrial() {
  for (const Probes& peer : peers_) {
    peer.current->stop();
    peer.next->stop();
  }
}

bool PeerTrial::has_ended() const {
  return hub_.patience() >= deadline_ ||
         std::ranges::all_of(peers_, [](const Probes& peer) { return peer.current->has_ended() && peer.next->has_ended(); });
}

Result<bool> PeerTrial::outcome() const {
  int with_current = 0;
  int with_next = 0;
  std::string lost;
  for (const Probes& peer : peers_) {
    const bool worked = peer.current->answer().report.has_value();
    const auto& next = peer.next->answer().report;
    const std::string failure = next ? "" : next.error().text;
    with_current += worked ? 1 : 0;
    with_next += failure.empty() ? 1 : 0;
    if (worked && !failure.empty()) lost = peer.next->target().name + " at " + failure;
  }
  if (with_next >= with_current) return with_next > 0;
  return fail(Errc::invalid_argument, "with the new files this member cannot connect to " + lost);
}

}  // namespace conclave::transport
