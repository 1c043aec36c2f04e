#include "links.hpp"

#include <algorithm>

namespace conclave::client {
namespace {
constexpr Duration move_pause = seconds(1);              // between two moves
constexpr Duration failed_avoided_for = seconds(5);      // a member that could not be reached
constexpr Duration leaderless_avoided_for = seconds(15);  // one that let requests wait in vain, which each return would repeat

// A member answers everything within seconds, if only by a refusal. One that has a leader may take as long as the program's
// patience lasts; of one that has none, a little more than the two seconds after which it refuses is waited for.
constexpr Duration retired_max = seconds(30);
constexpr Duration abandoned_max = seconds(3);
constexpr Duration second_try_after = milliseconds(250);  // a member that is slower is not waited for alone
constexpr Duration outage_told_after = seconds(1);        // a change of leader or a restart is none
constexpr Duration same_address_again_after = milliseconds(500);
constexpr Duration same_member_again_after = seconds(4);  // its machine may have restarted without closing the connection
constexpr Duration revision_asked_every = milliseconds(50);
constexpr Duration zone_awaited_for = milliseconds(250);
constexpr Duration leader_wanted_for = seconds(5);
constexpr Duration idle_leaderless_max = seconds(3);
constexpr std::size_t attempts_max = 8;  // without the overdue ones
constexpr Duration overdue_max = seconds(30);  // longer than a member waits for a handshake

// When a zone is cut off, its members close no connection. The others elect a leader after a second at the earliest, and the
// client should have arrived at one of them by then.
constexpr Duration waiting_ping_after = milliseconds(250);
constexpr Duration silent_after = milliseconds(750);
// A large request on a slow network looks like silence, too. Its repeat must get the whole of silence_max. So must a member that is
// short of processor time, because each search for another one costs all members handshakes.
constexpr Duration patient_for = seconds(5);
// If all clients closed their links during a stall of the whole cluster, their handshakes would cause the next stall.
constexpr Duration costly_link_grace = seconds(10);
constexpr Duration costly_return_within = seconds(30);  // nor may they all return together to a leader that was silent
}  // namespace

std::optional<LinkId> Links::serving() const { return main_ ? std::optional(main_->id) : std::nullopt; }
std::optional<LinkId> Links::retired() const { return retired_ ? std::optional(retired_->id) : std::nullopt; }

void Links::start(const std::string& endpoint, MemberId target) {
  attempts_.push_back({LinkId(next_link_++), endpoint, target, shared_.now, shared_.now + shared_.options.connect_timeout, revision_});
  shared_.act(Connect{attempts_.back().id, endpoint});
}

/// The addresses that members told of count as soon as the configured ones fail or are slow: those may all be gone.
std::vector<std::string> Links::endpoints_to_try() const {
  std::vector<std::string> all = shared_.options.endpoints;
  if (failures_ >= all.size() || main_ || !attempts_.empty())
    for (const auto& [member, address] : addresses_)
      if (std::find(all.begin(), all.end(), address) == all.end()) all.push_back(address);
  return all;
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

std::optional<Links::Link>* Links::find(LinkId id) {
  for (std::optional<Link>* link : {&main_, &retired_})
    if (*link && (*link)->id == id) return link;
  return nullptr;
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
  return std::min(latest, std::max(*main_->unanswered_since + silent_after, patient_until_));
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

void Links::note_failure(const std::string& endpoint, const Lineage& foreign) {
  std::deque<Lineage>& latest = foreign_[endpoint];
  latest.push_back(foreign);
  while (latest.size() > address_count(endpoint)) latest.pop_front();
  if (superseded_) replacement_ = superseded_;
}

/// Every known address has failed, and most of the configured ones because `other` is there. A single wrong endpoint
/// among several must not end the waits of a program while its own cluster has an outage.
bool Links::has_most_endpoints(const Lineage& other) const {
  const auto is_other = [&](const Lineage& found) { return is_same_timeline(found, other); };
  std::size_t foreign = 0;
  for (const std::string& endpoint : shared_.options.endpoints) {
    const auto latest = foreign_.find(endpoint);
    if (latest == foreign_.end() || latest->second.size() < address_count(endpoint)) return false;
    foreign += static_cast<std::size_t>(std::ranges::count_if(latest->second, is_other));
  }
  const auto has_failed = [this](const auto& member) { return foreign_.contains(member.second); };
  return 2 * foreign > targets() && std::all_of(addresses_.begin(), addresses_.end(), has_failed);
}

void Links::on_other_cluster(LinkId id, const std::string& endpoint, const Lineage& other) {
  const Timelines::Relation relation = shared_.timelines.relation_of(other);
  Error why = shared_.timelines.mismatch(endpoint, other);
  if (Attempt* const attempt = find_attempt(id)) attempt->foreign = other;
  cut(id, why);
  if (relation == Timelines::Relation::earlier || (relation == Timelines::Relation::unproven && !has_most_endpoints(other))) return;
  if (shared_.options.follow_restore || relation == Timelines::Relation::successor) drop_links();
  if (shared_.options.follow_restore) {
    // The learned addresses stay until the new cluster names its members, because it may be at none of the configured ones.
    shared_.timelines.move_to(other);
    foreign_.clear();
    zone_members_.clear();
    leader_ = MemberId();
    revision_ = Revision();
    failures_ = 0;
    start(endpoint, MemberId());
  } else {
    why.context += "; restart the client to use the new cluster";
    shared_.replaced = true;
    if (relation == Timelines::Relation::successor) superseded_ = why;
  }
  shared_.last_link_error = why.context;
  replacement_ = std::move(why);
}

void Links::on_revision_checked(Revision seen, Revision current) {
  may_be_rolled_back_ = false;
  if (current >= seen) return;
  Error why{Errc::wrong_cluster, "the cluster was rolled back from revision " + to_string(seen) + " to " + to_string(current)};
  drop_links();
  revision_ = current;
  if (!shared_.options.follow_restore) {
    why.context += "; restart the client to use it";
    shared_.replaced = true;
    superseded_ = why;
  }
  shared_.last_link_error = why.context;
  replacement_ = std::move(why);
}

bool Links::expects_members() const {
  const bool is_recovered = !shared_.timelines.own().ancestry.parent_cluster.is_zero();
  return is_outside_zone() || (is_recovered && addresses_.size() < std::max<std::size_t>(3, targets()));
}

void Links::drop_links() {
  note_use(false);
  drop_attempts();
  for (std::optional<Link>* link : {&main_, &retired_}) {  // they lead to members that were left behind, or named those
    if (!*link) continue;
    shared_.act(Disconnect{(*link)->id});
    news_.push_back({LinkNews::Kind::lost, (*link)->id, "the cluster was replaced"});
    link->reset();
  }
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
  if (main_ && shared_.now - main_->since >= shared_.options.backoff_max) failures_ = 0;
  note_use(true);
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

Instant Links::next_ping(const Link& link) const {
  const Instant regular = link.pinged.value_or(link.last_received) + shared_.options.ping_interval;
  return link.unanswered_since && !link.pinged ? std::min(regular, *link.unanswered_since + waiting_ping_after) : regular;
}

void Links::ping(std::optional<Link>& link) {
  if (!link || shared_.now < next_ping(*link)) return;
  link->pinged = shared_.now;
  shared_.act(Send{link->id, protocol::encode_ping(0)});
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

void Links::on_attempt_failed(const Attempt& attempt, const Error& why) {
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

bool Links::is_in_zone(MemberId member) const { return std::ranges::count(zone_members_, member) != 0; }

bool Links::is_avoided(MemberId member) const {
  const auto found = avoided_until_.find(member);
  return found != avoided_until_.end() && shared_.now < found->second;
}

void Links::avoid(MemberId member, Duration span) {
  std::erase_if(avoided_until_, [this](const auto& item) { return item.second <= shared_.now; });
  avoided_until_[member] = shared_.now + span;
}

/// Any member of the preferred zone, so that clients spread over them; without one, the leader. Zero: the serving one is as good.
MemberId Links::better_member() {
  const bool by_zone = shared_.now >= leader_wanted_until_;
  if (by_zone && is_in_zone(main_->member)) return {};
  std::vector<MemberId> nearby;
  for (const MemberId member : zone_members_)
    if (by_zone && !is_avoided(member)) nearby.push_back(member);
  if (!nearby.empty()) return nearby[shared_.prng.below(nearby.size())];
  return leader_ != main_->member && addresses_.contains(leader_) && !is_avoided(leader_) ? leader_ : MemberId();
}

void Links::move_if_useful() {
  if (!shared_.options.follow_leader || !main_ || timely_attempts() != 0 || retired_ || shared_.now < next_move_) return;
  if (const MemberId better = better_member(); !better.is_zero()) start(addresses_.at(better), better);
}

void Links::want_leader() {
  next_move_ = std::min(next_move_, shared_.now + move_pause);
  if (shared_.options.zone.empty()) return;
  if (shared_.now >= leader_wanted_until_) next_move_ = shared_.now;
  leader_wanted_until_ = shared_.now + leader_wanted_for;
}

bool Links::looks_for_zone() {
  if (!shared_.options.follow_leader || !is_outside_zone()) return false;
  if (!zone_deadline_) zone_deadline_ = shared_.now + zone_awaited_for;
  const auto leads_there = [this](const Attempt& attempt) { return is_in_zone(attempt.target); };
  return shared_.now < *zone_deadline_ && (addresses_.empty() || std::ranges::any_of(attempts_, leads_there));
}

/// One or two unknown addresses may be load balancers, which also accept connections for a member that is dead.
void Links::on_handshake_started(LinkId id) {
  Attempt* const attempt = find_attempt(id);
  if (attempt == nullptr) return;
  const auto is_there = [&](const auto& member) { return member.second == attempt->endpoint; };
  attempt->at_member = targets() >= 3 || std::ranges::count_if(addresses_, is_there) == 1;
}

void Links::on_connected(LinkId id) {
  if (find_attempt(id) == nullptr) return;
  // It names no expected cluster, so that members of every version say who they are instead of refusing.
  protocol::ClientHello hello;
  hello.name = shared_.options.owner;
  shared_.act(Send{id, protocol::encode(hello)});
}

void Links::on_control_frame(LinkId id, const protocol::Frame& frame) {
  if (std::optional<Link>* const link = find(id)) {
    (*link)->last_received = shared_.now;
    (*link)->pinged.reset();
    (*link)->unanswered_since.reset();
  } else if (find_attempt(id) == nullptr) {
    return;
  }
  switch (frame.kind) {
    case protocol::FrameKind::ping: return shared_.act(Send{id, protocol::encode_pong(frame.id)});
    case protocol::FrameKind::farewell: {
      const auto why = protocol::decode_farewell(frame.payload);
      return cut(id, why ? *why : why.error());
    }
    case protocol::FrameKind::server_hello: return on_hello(id, frame);
    case protocol::FrameKind::reply:
      if (Attempt* const attempt = find_attempt(id)) on_attempt_reply(*attempt, frame);
      return;
    default: return;
  }
}

void Links::on_hello(LinkId id, const protocol::Frame& frame) {
  Attempt* const attempt = find_attempt(id);
  const std::string endpoint = attempt != nullptr ? attempt->endpoint : (*find(id))->endpoint;
  const auto hello = protocol::decode_server_hello(frame.payload);
  if (!hello) return cut(id, hello.error());
  if (superseded_) return cut(id, *superseded_);
  // Such a member may turn out to have any timeline, even a replaced one, so it neither serves the client nor moves it.
  const bool awaits_timeline = hello->timeline.is_zero() && (hello->features & protocol::feature_late_timeline) != 0;
  if (awaits_timeline && !shared_.timelines.own().timeline.is_zero())
    return cut(id, {Errc::no_leader, endpoint + " has not learned its timeline from a leader yet"});
  const Lineage lineage{hello->cluster, hello->timeline, hello->ancestry};
  if (shared_.timelines.relation_of(lineage) != Timelines::Relation::own) return on_other_cluster(id, endpoint, lineage);
  shared_.timelines.learn(lineage);
  if (hello->request_bytes_max != 0) shared_.request_bytes_max = hello->request_bytes_max;
  if (attempt == nullptr) return;  // a hello is repeated only to name the timeline or a new limit
  if (main_ && main_->member == hello->member) main_->refused_since.reset();  // its next refusal starts another search
  if (!is_better(*attempt, *hello)) return cut(id, {Errc::no_leader, endpoint + " is no better than the member that serves"});
  if (!main_ || is_due(stalled_from()) || !is_in_zone(attempt->target)) return take_over(Attempt(*attempt), *hello);
  attempt->hello = *hello;
  ask_revision(*attempt);
}

/// A new replica accepts clients long before it has caught up. Its watches would report old events as new ones, and its local reads
/// would go back in time. The status needs no login, and even a refusal has the revision in its header.
void Links::ask_revision(Attempt& attempt) {
  attempt.ask_at.reset();
  shared_.act(Send{attempt.id, shared_.encoder.ask(shared_.next_wire_id(), Ask{Ask::Status{}})});
}

void Links::on_attempt_reply(Attempt& attempt, const protocol::Frame& frame) {
  if (!attempt.hello) return;
  const auto reply = decode_reply(frame);
  if (!reply) return cut(attempt.id, reply.error());
  if (reply->header.revision < attempt.needed) {
    attempt.ask_at = shared_.now + revision_asked_every;
    return;
  }
  const protocol::ServerHello hello = *attempt.hello;
  take_over(Attempt(attempt), hello);
}

/// A stale name may lead to another member than the one it stands for.
bool Links::is_better(const Attempt& attempt, const protocol::ServerHello& hello) const {
  if (!main_ || is_due(silent_from())) return true;
  if (hello.leader.is_zero()) return false;
  if (is_due(stalled_from())) return true;
  return !attempt.target.is_zero() && (!is_in_zone(attempt.target) || is_in_zone(hello.member));
}

/// The attempt's link serves from now on.
void Links::take_over(const Attempt& attempt, const protocol::ServerHello& hello) {
  std::erase_if(attempts_, [&](const Attempt& one) { return one.id == attempt.id; });
  drop_attempts();
  if (!main_ || is_due(stalled_from())) may_be_rolled_back_ = !revision_.is_zero();
  if (main_) next_move_ = shared_.now + move_pause;
  if (is_due(stalled_from())) {
    avoid(main_->member, failed_avoided_for);
    if (main_->costly && is_due(silent_from())) next_move_ = shared_.now + shared_.prng.between(move_pause, costly_return_within);
    if (is_due(silent_from())) patient_until_ = shared_.now + patient_for;
    retire(LinkNews::Kind::stalled, retired_max);
  } else if (main_) {
    retire(LinkNews::Kind::retired, retired_max);
  }
  if (attempt.at_member && shared_.now - attempt.since >= silent_after) patient_until_ = shared_.now + patient_for;
  main_ = Link{attempt.id, attempt.endpoint, hello.member, hello.features, false, shared_.now, shared_.now};
  main_->costly = attempt.at_member;
  ++connections_;
  requests_max_ = std::max<std::uint32_t>(1, hello.requests_max);
  if (!hello.leader.is_zero()) return on_leader(hello.leader);
  shared_.last_link_error = main_->endpoint + " has no leader";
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

/// A learner that is neither a spare nor a replica is still catching up, so it is not preferred.
void Links::learn(const std::vector<Member>& members) {
  addresses_.clear();
  zone_members_.clear();
  for (const Member& member : members) {
    if (member.client_address.empty()) continue;
    addresses_[member.id] = member.client_address;
    if (!member.zone.empty() && member.zone == shared_.options.zone && (member.voter || member.standby))
      zone_members_.push_back(member.id);
  }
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
