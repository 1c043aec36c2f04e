// Which endpoint is tried next and when, and what follows when an attempt fails.

#include <algorithm>

#include "link_timing.hpp"
#include "links.hpp"

namespace conclave::client {

void Links::start(const std::string& endpoint, MemberId target) {
  attempts_.push_back(
      {LinkId(next_link_++), endpoint, target, shared_.now, shared_.now + shared_.options.connect_timeout, revision_});
  shared_.act(Connect{attempts_.back().id, endpoint});
}

/// The connection file may have been reused for another cluster, so it counts only if it names an address of the client's own.
void Links::adopt_file_if_it_names(const std::string& own_address) {
  if (std::ranges::count(file_endpoints_, own_address) > 0) {
    std::set<std::string> unproven(file_endpoints_.begin(), file_endpoints_.end());
    for (const std::string& endpoint : shared_.options.endpoints)
      if (!unproven_endpoints_.contains(endpoint)) unproven.erase(endpoint);
    for (const auto& [member, address] : addresses_) unproven.erase(address);
    unproven_endpoints_ = std::move(unproven);
    shared_.options.endpoints = std::exchange(file_endpoints_, {});
  }
  unproven_endpoints_.erase(own_address);
}

std::vector<std::string> Links::known_addresses() const {
  std::vector<std::string> all = shared_.options.endpoints;
  const auto add = [&all](const std::string& address) {
    if (std::ranges::find(all, address) == all.end()) all.push_back(address);
  };
  for (const std::string& endpoint : file_endpoints_) add(endpoint);
  for (const auto& [member, address] : addresses_) add(address);
  return all;
}

/// The other addresses count as soon as the configured ones fail or are slow: those may all be gone.
std::vector<std::string> Links::endpoints_to_try() const {
  const std::vector<std::string>& configured = shared_.options.endpoints;
  return failures_ >= configured.size() || main_ || !attempts_.empty() ? known_addresses() : configured;
}

/// When another connection to `endpoint` may begin: at once if it has an address that is not in use. A single address may be a load
/// balancer, which sends the next connection to another member, so it is tried again, too, but later.
Instant Links::free_from(const std::string& endpoint) const {
  const bool serves = main_ && main_->endpoint == endpoint;
  std::size_t in_use = serves ? 1 : 0;
  const auto pause = [](bool at_member) { return at_member ? same_member_again_after : same_address_again_after; };
  Instant again = serves ? stalled_from().value_or(shared_.now) + pause(main_->costly && addresses_.size() > 1) : Instant{};
  for (const Attempt& attempt : attempts_) {
    if (attempt.endpoint != endpoint) continue;
    ++in_use;
    again = std::max(again, attempt.since + pause(attempt.at_member));
  }
  if (in_use < address_count(endpoint)) return {};
  return shared_.options.fail_fast ? Instant::max() : again;
}

/// Only after next_try() has found that there is one.
std::string Links::next_endpoint() {
  if (!std::exchange(started_, true))
    next_endpoint_ = shared_.prng.below(shared_.options.endpoints.size());  // clients spread over the members
  const std::vector<std::string> all = endpoints_to_try();
  for (std::size_t skipped = 0; skipped < all.size() && !is_due(free_from(all[next_endpoint_ % all.size()])); ++skipped)
    ++next_endpoint_;
  return all[next_endpoint_++ % all.size()];
}

Links::Attempt* Links::find_attempt(LinkId id) {
  const auto found = std::ranges::find(attempts_, id, &Attempt::id);
  return found == attempts_.end() ? nullptr : &*found;
}

std::size_t Links::timely_attempts() const {
  return static_cast<std::size_t>(std::ranges::count(attempts_, false, &Attempt::overdue));
}

void Links::drop_attempt(LinkId id) {
  shared_.act(Disconnect{id});
  std::erase_if(attempts_, [id](const Attempt& attempt) { return attempt.id == id; });
}

void Links::drop_attempts() {
  while (!attempts_.empty()) drop_attempt(attempts_.front().id);
}

/// When the next endpoint is to be tried. One that is dead, or whose name is not found, holds up the others for a moment only.
std::optional<Instant> Links::next_try() const {
  Instant due = next_attempt_;
  if (main_) {
    const auto stalled = stalled_from();
    if (!stalled) return std::nullopt;
    due = std::max(due, *stalled);
    if (shared_.now < due) return due;  // as after nearly every request: spare it the search below
  }
  Instant free = Instant::max();
  for (const std::string& endpoint : endpoints_to_try()) free = std::min(free, free_from(endpoint));
  if (timely_attempts() >= attempts_max || free == Instant::max()) return std::nullopt;
  due = std::max(due, free);
  for (const Attempt& attempt : attempts_)
    if (attempt.target.is_zero()) due = std::max(due, attempt.since + second_try_after);
  return due;
}

std::size_t Links::address_count(const std::string& endpoint) const {
  const auto found = address_counts_.find(endpoint);
  return found == address_counts_.end() ? 1 : std::max<std::size_t>(1, found->second);
}

/// How many addresses the configured endpoints have together.
std::size_t Links::targets() const {
  std::size_t count = 0;
  for (const std::string& endpoint : shared_.options.endpoints) count += address_count(endpoint);
  return count;
}

/// Ends the attempts that take too long, and those for a replacement that the serving member no longer needs.
void Links::check_attempts() {
  for (const Attempt& attempt : std::vector(attempts_)) {
    const bool is_stale_move = attempt.overdue && attempt.target != leader_ && !is_in_zone(attempt.target);
    if (is_due(attempt.until))
      time_out(attempt);
    else if (main_ && (attempt.target.is_zero() ? !is_due(stalled_from()) : is_stale_move))
      drop_attempt(attempt.id);
    else if (is_due(attempt.ask_at))
      ask_revision(*find_attempt(attempt.id));
  }
}

/// The attempt counts as failed, but it stays open if it waits at a member or is the first for its endpoint. Otherwise a distant or
/// overloaded member, whose every handshake takes longer than the connect timeout, could never be reached.
void Links::time_out(const Attempt& attempt) {
  const Error why{Errc::not_sent, attempt.endpoint + " did not respond within the connect timeout"};
  const auto stays_open = [&](const Attempt& one) { return one.overdue && one.endpoint == attempt.endpoint; };
  const bool is_spare = !attempt.at_member && std::ranges::any_of(attempts_, stays_open);
  if (shared_.options.fail_fast || attempt.hello || attempt.overdue || is_spare) return cut(attempt.id, why);
  Attempt& kept = *find_attempt(attempt.id);
  kept.overdue = true;
  kept.until = shared_.now + overdue_max;
  on_attempt_failed(attempt, why);
}

void Links::on_attempt_failed(const Attempt& attempt, const Error& why) {
  if (shared_.options.current_endpoints)
    if (auto current = shared_.options.current_endpoints(); !current.empty()) file_endpoints_ = std::move(current);
  for (const auto& [member, address] : addresses_) adopt_file_if_it_names(address);
  for (const std::string& endpoint : std::vector(shared_.options.endpoints))
    if (!unproven_endpoints_.contains(endpoint)) adopt_file_if_it_names(endpoint);
  if (!main_) note_use(false);  // a link that was retired, as when its member shuts down, has not begun an outage
  if (useless_since_) note_failure(attempt.endpoint, attempt.foreign);
  if (!attempt.target.is_zero()) avoid(attempt.target, failed_avoided_for);
  if (!main_)
    fail_attempt(why, false);
  else if (attempt.target.is_zero())
    back_off();
  if (!main_ && attempts_.empty()) failure_ = why;
}

/// A link that worked for some time is replaced at once. Else the next attempt follows after a pause that grows while nothing
/// works.
void Links::fail_attempt(const Error& why, bool lasted) {
  shared_.last_link_error = why.context.empty() ? why.message() : why.context;
  // After a disaster most endpoints are dead, and their errors must not hide the one that answers.
  const auto other = std::ranges::find_if(foreign_, [](const auto& item) { return !item.second.back().cluster.is_zero(); });
  if (other != foreign_.end() && why.code != Errc::wrong_cluster)
    shared_.last_link_error.insert(0, shared_.timelines.mismatch(other->first, other->second.back()).context + "; ");
  tls_failed_last_ = why.code == Errc::unauthenticated;
  // Waiting does not help with a refused certificate, so a report of a closed connection must not be the last word.
  if (outage_told_ && tls_failed_last_ && !std::exchange(tls_failure_told_, true))
    shared_.act(OutageTold{false, *useless_since_, shared_.last_link_error});
  if (lasted) {
    failures_ = 0;
    next_attempt_ = shared_.now;
    return;
  }
  back_off();
}

void Links::back_off() {
  ++failures_;
  const std::uint32_t rounds = failures_ / static_cast<std::uint32_t>(std::max<std::size_t>(1, targets()));
  next_attempt_ = shared_.now + shared_.pause(rounds);
}

}  // namespace conclave::client
