// Pings, and when a member counts as silent, stalled or dead.

#include <algorithm>

#include "link_timing.hpp"
#include "links.hpp"

namespace conclave::client {

void Links::on_waiting(bool waiting) {
  if (!main_) return;
  if (!waiting) return main_->waiting_since.reset();
  if (!main_->waiting_since) main_->waiting_since = shared_.now;
  if (!main_->unanswered_since) main_->unanswered_since = shared_.now;
}

/// When the serving member counts as silent, unless it answers before.
std::optional<Instant> Links::silent_from() const {
  if (!main_) return std::nullopt;
  const Instant latest = main_->last_received + shared_.options.silence_max;
  if (!main_->unanswered_since) return latest;
  return std::min(latest, std::max(*main_->unanswered_since + main_->silent_after, patient_until_));
}

void Links::be_patient(MemberId silent_leader) {
  patient_until_ = shared_.now + patient_for;
  silent_leader_ = silent_leader;
}

/// When to look for a member to replace the serving one, because that is silent, refuses, or lets requests wait for a leader.
std::optional<Instant> Links::stalled_from() const {
  if (main_ && main_->refused_since) return main_->refused_since;
  if (main_ && !main_->has_leader && main_->waiting_since) return *main_->waiting_since + second_try_after;
  // A client that only watches waits for no response, and would stay for ever at a member that a recovery has left behind.
  if (main_ && !main_->has_leader && useless_since_)
    return std::min(std::max(main_->since, *useless_since_) + idle_leaderless_max, silent_from().value_or(Instant::max()));
  return silent_from();
}

/// Who was stopped or got no processor for long finds what came meanwhile still in its sockets: no member was silent for that.
void Links::allow_for_own_pause() {
  const Duration interval = shared_.options.ping_interval;
  const bool was_away = shared_.now - std::exchange(looked_, shared_.now) >= 2 * interval;
  for (std::optional<Link>* link : {&main_, &retired_}) {
    if (!was_away || !*link) continue;
    (*link)->last_received = std::max((*link)->last_received, shared_.now - interval);
    (*link)->unanswered_since.reset();
  }
}

/// A costly link that is silent stays for a while, unless another one takes over.
Instant Links::dead_from(const Link& link) const {
  const bool stays = link.costly && serving() == link.id && !shared_.options.fail_fast;
  return link.last_received + shared_.options.silence_max + (stays ? costly_link_grace : Duration());
}

/// Why a link is to be given up: it is silent, or it retired long ago.
std::optional<Error> Links::fault_of(const Link& link) const {
  if (is_due(dead_from(link))) return Error{Errc::connection_lost, link.endpoint + " stopped responding"};
  if (retired_ && retired_->id == link.id && shared_.now >= link.until)
    return Error{Errc::connection_lost, link.endpoint + " did not respond to all pending requests"};
  return std::nullopt;
}

void Links::check(const std::optional<Link>& link) {
  if (!link) return;
  if (const std::optional<Error> fault = fault_of(*link)) return cut(link->id, *fault);
  if (useless_since_ || !is_due(link->last_received + shared_.options.silence_max)) return;
  note_use(false);
  shared_.last_link_error = link->endpoint + " stopped responding";
}

Instant Links::next_ping(const Link& link) const {
  const Instant regular = link.pinged.value_or(link.last_received) + shared_.options.ping_interval;
  return link.unanswered_since && !link.pinged ? std::min(regular, *link.unanswered_since + link.silent_after / 3) : regular;
}

void Links::ping(std::optional<Link>& link) {
  if (!link || shared_.now < next_ping(*link)) return;
  link->pinged = shared_.now;
  shared_.act(Send{link->id, protocol::encode_ping(0)});
}

}  // namespace conclave::client
