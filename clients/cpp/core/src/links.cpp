#include "links.hpp"

#include <algorithm>

#include "link_timing.hpp"

namespace conclave::client {

std::optional<LinkId> Links::serving() const { return main_ ? std::optional(main_->id) : std::nullopt; }
std::optional<LinkId> Links::retired() const { return retired_ ? std::optional(retired_->id) : std::nullopt; }

std::optional<Links::Link>* Links::find(LinkId id) {
  for (std::optional<Link>* link : {&main_, &retired_})
    if (*link && (*link)->id == id) return link;
  return nullptr;
}

void Links::on_time() {
  if (closed_) return;
  allow_for_own_pause();
  for (std::optional<Link>* link : {&main_, &retired_}) {
    check(*link);
    ping(*link);
  }
  check_attempts();
  if (is_due(next_try())) start(next_endpoint(), MemberId());
  move_if_useful();
  tell_outage();
}

void Links::describe(ClientStats& stats) const {
  stats.reconnects = connections_ == 0 ? 0 : connections_ - 1;
  if (!serving()) return;
  stats.member = main_->member;
  stats.endpoint = main_->endpoint;
}

/// Whether requests can be carried out at the moment, as far as is known.
void Links::note_use(bool of_use) {
  if (!of_use) {
    if (!useless_since_) useless_since_ = shared_.now;
    return;
  }
  foreign_.clear();
  shared_.replaced = false;
  if (std::exchange(outage_told_, false)) shared_.act(OutageTold{true, *useless_since_, {}});
  if (std::exchange(useless_since_, std::nullopt)) shared_.last_link_error.clear();
}

void Links::tell_outage() {
  if (!useless_since_ || outage_told_ || shared_.now - *useless_since_ < outage_told_after) return;
  const std::string& why = shared_.last_link_error;
  outage_told_ = true;
  tls_failure_told_ = tls_failed_last_ && !why.empty();
  shared_.act(OutageTold{false, *useless_since_, why.empty() ? "no member has responded yet" : why});
}

void Links::on_leader(MemberId leader) {
  leader_ = leader;
  // A busy client always waits for something. If that counted, it would repeat its requests elsewhere at a mere handover.
  if (leader.is_zero() && main_ && main_->has_leader && main_->waiting_since) main_->waiting_since = shared_.now;
  if (main_) main_->has_leader = !leader.is_zero();
  if (leader.is_zero()) return;
  if (!silent_leader_.is_zero() && leader != silent_leader_) {  // the members found it silent too, so no large request was the cause
    silent_leader_ = {};
    patient_until_ = {};
  }
  if (main_ && shared_.now - main_->since >= shared_.options.backoff_max) failures_ = 0;
  note_use(true);
}

/// Closes a link from here.
void Links::cut(LinkId id, const Error& why) {
  shared_.act(Disconnect{id});
  on_closed(id, why);
}

void Links::on_closed(LinkId id, const Error& why) {
  if (const Attempt* const attempt = find_attempt(id)) {
    const Attempt failed = *attempt;
    std::erase_if(attempts_, [id](const Attempt& one) { return one.id == id; });
    return on_attempt_failed(failed, why);
  }
  std::optional<Link>* const link = find(id);
  if (link == nullptr) return;
  const bool lasted = shared_.now - (*link)->since >= shared_.options.backoff_max;
  const std::string endpoint = (*link)->endpoint;
  const bool has_served = link == &main_ && main_->has_leader;  // then only the next attempt shows whether its member is gone
  link->reset();
  if (link == &main_) note_use(false);
  if (useless_since_ && !has_served) note_failure(endpoint, {});
  if (link == &main_) fail_attempt(why, lasted);
  if (link == &main_ && attempts_.empty()) failure_ = why;
  news_.push_back({LinkNews::Kind::lost, id, why.message()});
}

/// Only one link at a time is retired: the one before is cut.
void Links::retire(LinkNews::Kind kind, Duration longest) {
  if (retired_) cut(retired_->id, {Errc::connection_lost, retired_->endpoint + " did not respond to all pending requests"});
  retired_ = std::exchange(main_, std::nullopt);
  retired_->until = shared_.now + longest;
  news_.push_back({kind, retired_->id, {}});
}

void Links::let_go() {
  if (retired_) cut(retired_->id, {Errc::cancelled, "the connection is no longer needed"});
}

void Links::abandon(const Error& why) {
  shared_.last_link_error = why.context.empty() ? why.message() : why.context;
  if (why.code == Errc::no_leader) note_use(false);
  if (!main_) return;
  if (targets() + addresses_.size() < 2) {
    if (main_->has_leader && !main_->refused_since) main_->refused_since = shared_.now;
    return;
  }
  if (is_in_zone(main_->member)) avoid(main_->member, why.code == Errc::no_leader ? leaderless_avoided_for : failed_avoided_for);
  const bool lasted = shared_.now - main_->since >= shared_.options.backoff_max;
  retire(LinkNews::Kind::abandoned, abandoned_max);
  fail_attempt(why, lasted);
}

void Links::reject(LinkId id, const Error& why) {
  if (find(id) != nullptr || find_attempt(id) != nullptr) cut(id, why);
}

void Links::close_all() {
  closed_ = true;
  drop_attempts();
  for (std::optional<Link>* link : {&main_, &retired_}) {
    if (*link) shared_.act(Disconnect{(*link)->id});
    link->reset();
  }
}

std::optional<Instant> Links::next_deadline() const {
  if (closed_) return std::nullopt;
  std::optional<Instant> earliest;
  const auto consider = [&](Instant at) {
    if (!earliest || at < *earliest) earliest = at;
  };
  if (const auto due = next_try()) consider(*due);
  if (retired_) consider(retired_->until);
  if (useless_since_ && !outage_told_) consider(*useless_since_ + outage_told_after);
  if (zone_deadline_ && *zone_deadline_ > shared_.now) consider(*zone_deadline_);
  for (const Attempt& attempt : attempts_) {
    consider(attempt.until);
    if (attempt.ask_at) consider(*attempt.ask_at);
  }
  for (const std::optional<Link>* link : {&main_, &retired_}) {
    if (!*link) continue;
    consider(next_ping(**link));
    const Instant silent = (*link)->last_received + shared_.options.silence_max;
    consider(silent > shared_.now ? silent : dead_from(**link));
  }
  return earliest;
}

}  // namespace conclave::client
