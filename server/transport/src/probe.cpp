#include "conclave/transport/probe.hpp"

#include <asio/ip/tcp.hpp>
#include <asio/steady_timer.hpp>
#include <memory>
#include <vector>

#include "hub.hpp"
#include "member_tls.hpp"
#include "peer_probe.hpp"

namespace conclave::transport {

Result<std::vector<peering::PeerAnswer>> probe_peers(const Config& config, std::span<const ProbeTarget> peers, Duration patience) {
  NullLogSink log;  // the answers say what failed
  Counters counters;
  std::shared_ptr<net::TlsContext> tls = peer_tls_in_force(config);
  if (tls == nullptr && config.peer_tls.enabled()) {
    auto side = open_tls(config.peer_tls.for_connecting(), TlsPolicy::peers, log, counters);
    if (!side.has_value()) return fail(side.error());
    tls = std::move(*side);
  }
  Hub hub(config, log, counters);
  std::vector<std::shared_ptr<PeerProbe>> probes;
  for (const ProbeTarget& target : peers) {
    probes.push_back(std::make_shared<PeerProbe>(hub, tls.get(), target));
    probes.back()->start();
  }
  const Instant until = Hub::now() + patience;
  while (Hub::now() < until && hub.io.run_one_for(until - Hub::now()) != 0) hub.flush_dirty();
  std::vector<peering::PeerAnswer> answers;
  for (const auto& probe : probes) {
    answers.push_back(probe->answer());
    probe->stop();
  }
  hub.io.poll();
  return answers;
}

Result<void> ask_peers(const Config& config, std::span<const ProbeTarget> peers, Duration patience, LogSink& log) {
  const auto answers = probe_peers(config, peers, patience);
  if (!answers.has_value()) return fail(answers.error());
  for (const peering::PeerAnswer& answer : *answers) {
    if (!answer.report) log.debug("asked a peer", {{"peer", answer.name}, {"end", answer.report.error().text}});
    const Incarnation known = answer.report ? answer.report->known_incarnation : answer.report.error().known_incarnation;
    if (known.is_zero() || known == config.incarnation) continue;
    return fail(Errc::wrong_member, "member " + answer.name + " knows this member with another data directory (" + to_string(known) + ")");
  }
  return {};
}

}  // namespace conclave::transport
