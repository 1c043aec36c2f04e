#include "reporter.hpp"

#include <utility>

namespace conclave::engine {
namespace {

/// Clients that come and go one after the other, as those of a shell do, change no report.
constexpr Duration idle_after = seconds(1);

}  // namespace

void Reporter::send(MemberId to) const {
  const Config& config = context_.config;
  const Health health = context_.health.current();
  context_.ports.peers.send(to, MemberNews{.machine_version_max = config.machine_version_max,
                                           .disk_low = health.is_unfit_to_lead(),
                                           .client_address = config.client_address,
                                           .checkpoint_due = turns_.asking(),
                                           .checkpoint_turn = turns_.turn(),
                                           .http_address = config.http_address,
                                           .serves_clients = serves_clients_,
                                           .memory_low = health.memory_low,
                                           .name = config.name,
                                           .zone = config.zone,
                                           .never_leads = config.never_lead,
                                           .commit_stalled = health.commit_stalled,
                                           .disk_full = health.disk_space.full,
                                           .disk_exhausted = health.disk_space.exhausted});
}

void Reporter::broadcast() const {
  for (const MemberId peer : context_.peers.select(&PeerHealth::connected)) send(peer);
}

/// The report leaves before any request of the first client, and on the same link.
void Reporter::on_clients_changed() {
  idle_since_ = context_.clients.empty() ? std::optional(context_.now) : std::nullopt;
  if (!idle_since_ && !std::exchange(serves_clients_, true)) broadcast();
}

void Reporter::tick() {
  if (idle_since_ && context_.now - *idle_since_ >= idle_after && std::exchange(serves_clients_, false)) broadcast();
  if (context_.health.remember_stalls()) broadcast();
  if (!context_.health.current().disk_space.full || context_.now < next_disk_report_) return;
  next_disk_report_ = context_.now + context_.config.election_timeout;  // the peers let a report of a full disk expire
  broadcast();
}

}  // namespace conclave::engine
