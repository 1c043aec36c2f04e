#include "conclave/client/session_core.hpp"

#include <algorithm>
#include <utility>

#include "session_parts.hpp"

namespace conclave::client {
SessionCore::SessionCore(SessionOptions options, Prng prng, Instant now)
    : parts_(std::make_unique<Parts>(std::move(options), std::move(prng), now)) {}
SessionCore::~SessionCore() = default;

// --- The program
// --------------------------------------------------------------------------------------------------------------------------

OperationId SessionCore::submit(Request&& request, Instant deadline, Instant now) {
  parts_->shared.now = std::max(parts_->shared.now, now);
  const OperationId id = parts_->operations.submit(std::move(request), deadline);
  if (parts_->closing) parts_->operations.fail_one(id, {Errc::shutting_down, "the client is closed"});
  parts_->unsettled = true;
  return id;
}

void SessionCore::cancel(OperationId operation) { parts_->operations.cancel(operation); }

LocalWatchId SessionCore::watch(WatchOptions options, Instant now) {
  parts_->shared.now = std::max(parts_->shared.now, now);
  const LocalWatchId id = parts_->watches.add(std::move(options));
  if (parts_->closing) parts_->watches.end_all({Errc::shutting_down, "the client is closed"});
  parts_->unsettled = true;
  return id;
}

LocalWatchId SessionCore::watch_turn(TurnOptions options, Instant now) {
  parts_->shared.now = std::max(parts_->shared.now, now);
  const LocalWatchId id = parts_->watches.add_turn(std::move(options), OperationId());
  if (parts_->closing) parts_->watches.end_all({Errc::shutting_down, "the client is closed"});
  parts_->unsettled = true;
  return id;
}

QueuedUp SessionCore::queue_up(Write&& place, Instant deadline, TurnOptions turn, Instant now) {
  QueuedUp both;
  both.place = submit(std::move(place), deadline, now);
  both.turn = parts_->watches.add_turn(std::move(turn), both.place);
  if (!parts_->operations.waits(both.place)) parts_->watches.on_write_done(both.place, fail(Errc::cancelled, std::string()));
  return both;
}

void SessionCore::unwatch(LocalWatchId watch) { parts_->watches.remove(watch); }
void SessionCore::pause_watch(LocalWatchId watch) { parts_->watches.pause(watch); }
void SessionCore::resume_watch(LocalWatchId watch) {
  parts_->watches.resume(watch);
  parts_->unsettled = true;
}

void SessionCore::keep_alive(LeaseId lease, std::chrono::milliseconds ttl, Instant granted_at) {
  parts_->leases.add(lease, ttl, granted_at);
}

void SessionCore::forget_lease(LeaseId lease) { parts_->leases.remove(lease); }

void SessionCore::begin_close(Instant now) {
  Parts& parts = *parts_;
  parts.shared.now = std::max(parts.shared.now, now);
  if (parts.closing) return;
  parts.settle();
  parts.closing = true;
  parts.operations.fail_all_but_revocations({Errc::shutting_down, "the client is closed"});
  parts.watches.end_all({Errc::shutting_down, "the client is closed"});
  parts.unsettled = true;
}

bool SessionCore::awaits_revocations() const {
  return parts_->closing && parts_->operations.size() > 0 && !parts_->links.is_in_outage();
}

void SessionCore::close(Instant now) {
  Parts& parts = *parts_;
  begin_close(now);
  if (parts.closed) return;
  parts.closed = true;
  const auto link = parts.links.serving();
  if (link && !parts.session.is_zero())
    parts.shared.act(Send{*link, parts.shared.encoder.session_close(parts.shared.next_wire_id(), parts.session)});
  parts.operations.fail_all({Errc::shutting_down, "the client is closed"});
  parts.links.close_all();
}

// --- The network
// --------------------------------------------------------------------------------------------------------------------------

void SessionCore::on_resolved(const std::string& endpoint, std::size_t addresses) {
  parts_->links.on_resolved(endpoint, addresses);
  parts_->unsettled = true;
}

void SessionCore::on_handshake_started(LinkId link) { parts_->links.on_handshake_started(link); }

void SessionCore::on_connected(LinkId link, Instant now) {
  parts_->shared.now = std::max(parts_->shared.now, now);
  parts_->links.on_connected(link);
}

void SessionCore::on_frame(LinkId link, const protocol::Frame& frame, Instant now) {
  Parts& parts = *parts_;
  parts.shared.now = std::max(parts.shared.now, now);
  parts.links.on_control_frame(link, frame);
  parts.follow_link_news();
  const bool serving = parts.links.serving() == link;
  const bool answers = serving || parts.links.retired() == link;
  if (frame.kind == protocol::FrameKind::reply) {
    if (answers) parts.on_reply(link, frame);
  } else if (frame.kind == protocol::FrameKind::reply_rows) {
    if (answers) parts.on_reply_rows(link, frame);
  } else if (serving && frame.kind >= protocol::FrameKind::events_push && frame.kind < protocol::FrameKind::peer_message) {
    parts.on_push(link, frame);
  }
  parts.unsettled = true;
}

void SessionCore::on_closed(LinkId link, const Error& why, Instant now) {
  parts_->shared.now = std::max(parts_->shared.now, now);
  parts_->links.on_closed(link, why);
  parts_->follow_link_news();
  parts_->unsettled = true;
}

void SessionCore::on_time(Instant now) {
  Parts& parts = *parts_;
  parts.shared.now = std::max(parts.shared.now, now);
  parts.operations.on_time();
  parts.unsettled = true;
}

// --- Outputs and observers
// ------------------------------------------------------------------------------------------------------------------

std::vector<Action> SessionCore::take_actions() {
  parts_->settle();
  std::vector<Action> taken = std::exchange(parts_->shared.actions, {});
  parts_->shared.actions.reserve(taken.size());
  return taken;
}

std::optional<Instant> SessionCore::next_deadline() const {
  const Parts& parts = *parts_;
  if (parts.closed) return std::nullopt;
  if (parts.unsettled) return parts.shared.now;
  std::optional<Instant> earliest;
  const bool opening_later = parts.links.serving() && parts.session.is_zero() && parts.operations.wants_session() && !parts.opening;
  for (const std::optional<Instant>& at :
       {parts.links.next_deadline(), parts.operations.next_deadline(), parts.watches.next_deadline(), parts.leases.next_deadline(),
        opening_later ? std::optional(parts.open_not_before) : std::nullopt,
        parts.links.serving() ? parts.login.next_deadline(*parts.links.serving(), parts.wants_login()) : std::nullopt})
    if (at && (!earliest || *at < *earliest)) earliest = at;
  return earliest;
}

std::vector<LeaseId> SessionCore::take_extended_leases() { return parts_->leases.take_extended(); }

LeaseId SessionCore::session() const { return parts_->session; }
std::optional<LeaseHealth> SessionCore::lease_health(LeaseId lease, Instant now) const { return parts_->leases.health(lease, now); }
std::optional<Instant> SessionCore::lease_deadline(LeaseId lease) const { return parts_->leases.deadline(lease); }
bool SessionCore::connected() const { return parts_->links.serving().has_value(); }
ClientStats SessionCore::stats() const {
  ClientStats stats = parts_->shared.stats;
  stats.pending = parts_->operations.size();
  parts_->links.describe(stats);
  return stats;
}
ClusterId SessionCore::cluster() const { return parts_->shared.timelines.own().cluster; }
const std::string& SessionCore::last_link_error() const { return parts_->shared.last_link_error; }

}  // namespace conclave::client
