#include "links.hpp"

#include <algorithm>

namespace conclave::client {
namespace {
constexpr Duration move_pause = seconds(5);  // after a failed move to the leader

// A member answers everything within seconds, if only by a refusal. One that has a leader may take as long as the program's
// patience lasts; of one that has none, a little more than the two seconds after which it refuses is waited for.
constexpr Duration retired_max = seconds(30);
constexpr Duration abandoned_max = seconds(3);
constexpr Duration second_try_after = milliseconds(250);  // a member that is slower is not waited for alone
constexpr Duration outage_told_after = seconds(1);        // a change of leader or a restart is none
}  // namespace

std::optional<LinkId> Links::serving() const { return main_ && main_->ready ? std::optional(main_->id) : std::nullopt; }
std::optional<LinkId> Links::retired() const { return retired_ ? std::optional(retired_->id) : std::nullopt; }

Links::Link Links::start(const std::string& endpoint) {
  Link link{LinkId(next_link_++), endpoint, false, {}, 0, shared_.now, shared_.now, {}, {}};
  shared_.act(Connect{link.id, endpoint});
  return link;
}

std::string Links::next_endpoint() {
  const auto& endpoints = shared_.options.endpoints;
  if (!started_) {
    next_endpoint_ = shared_.prng.below(endpoints.size());  // clients spread over the members
    started_ = true;
  }
  // Every few rounds the addresses that members told of are tried too: the configured ones may all be gone.
  std::vector<std::string> all = endpoints;
  if (failures_ >= endpoints.size())
    for (const auto& [member, address] : addresses_)
      if (std::find(all.begin(), all.end(), address) == all.end()) all.push_back(address);
  return all[next_endpoint_++ % all.size()];
}

std::optional<Links::Link>* Links::find(LinkId id) {
  for (std::optional<Link>* link : {&main_, &candidate_, &retired_})
    if (*link && (*link)->id == id) return link;
  return nullptr;
}

void Links::on_time() {
  if (closed_) return;
  allow_for_own_pause();
  for (std::optional<Link>* link : {&main_, &candidate_, &retired_}) {
    check(*link);
    ping(*link);
  }
  if (const auto due = next_try(); due && shared_.now >= *due) (main_ ? candidate_ : main_) = start(next_endpoint());
  move_if_useful();
  tell_outage();
}

/// When the next endpoint is to be tried. One that is dead, or whose name is not found, holds up the others for a moment only.
std::optional<Instant> Links::next_try() const {
  if (!main_) return next_attempt_;
  if (main_->ready || candidate_ || targets() < 2) return std::nullopt;
  return std::max(next_attempt_, main_->since + second_try_after);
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

void Links::note_failure(const std::string& endpoint, const Error& why) {
  std::deque<bool>& latest = foreign_[endpoint];
  latest.push_back(why.code == Errc::wrong_cluster);
  while (latest.size() > address_count(endpoint)) latest.pop_front();
  if (why.code == Errc::wrong_cluster) foreign_reason_ = why.context;
  shared_.replaced = is_replaced();
  if (shared_.replaced) replacement_ = Error{Errc::wrong_cluster, foreign_reason_};
}

/// Every known address has failed, and most of the configured ones because another cluster is there. A single wrong endpoint
/// among several must not end the waits of a program while its own cluster has an outage.
bool Links::is_replaced() const {
  std::size_t foreign = 0;
  for (const std::string& endpoint : shared_.options.endpoints) {
    const auto latest = foreign_.find(endpoint);
    if (latest == foreign_.end() || latest->second.size() < address_count(endpoint)) return false;
    foreign += static_cast<std::size_t>(std::count(latest->second.begin(), latest->second.end(), true));
  }
  const auto has_failed = [this](const auto& member) { return foreign_.contains(member.second); };
  return 2 * foreign > targets() && std::all_of(addresses_.begin(), addresses_.end(), has_failed);
}

void Links::forget_cluster() {
  shared_.cluster = ClusterId();
  shared_.timeline = TimelineId();
  shared_.replaced = false;
  foreign_.clear();
  addresses_.clear();
  leader_ = MemberId();
  failures_ = 0;
  next_attempt_ = shared_.now;
  for (std::optional<Link>* link : {&main_, &candidate_, &retired_}) {  // they lead to members that were left behind, or named those
    if (!*link) continue;
    shared_.act(Disconnect{(*link)->id});
    if ((*link)->ready) news_.push_back({LinkNews::Kind::lost, (*link)->id, "the cluster was replaced"});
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
  shared_.act(OutageTold{false, *useless_since_, why.empty() ? "no member has responded yet" : why});
}

void Links::on_leader(MemberId leader) {
  leader_ = leader;
  if (!leader.is_zero()) note_use(true);
}

/// Who was stopped or got no processor for long finds what came meanwhile still in its sockets: no member was silent for that.
void Links::allow_for_own_pause() {
  const Duration interval = shared_.options.ping_interval;
  const bool was_away = shared_.now - std::exchange(looked_, shared_.now) >= 2 * interval;
  for (std::optional<Link>* link : {&main_, &candidate_, &retired_})
    if (was_away && *link) (*link)->last_received = std::max((*link)->last_received, shared_.now - interval);
}

/// Why a link is to be given up: an attempt takes too long, it is silent, or it retired long ago.
std::optional<Error> Links::fault_of(const Link& link) const {
  const SessionOptions& options = shared_.options;
  if (!link.ready) {
    if (shared_.now - link.since < options.connect_timeout) return std::nullopt;
    return Error{Errc::not_sent, link.endpoint + " did not respond within the connect timeout"};
  }
  if (shared_.now - link.last_received >= options.silence_max) return Error{Errc::connection_lost, link.endpoint + " stopped responding"};
  if (retired_ && retired_->id == link.id && shared_.now >= link.until)
    return Error{Errc::connection_lost, link.endpoint + " did not respond to all pending requests"};
  return std::nullopt;
}

void Links::check(const std::optional<Link>& link) {
  if (!link) return;
  if (const std::optional<Error> fault = fault_of(*link)) cut(link->id, *fault);
}

void Links::ping(std::optional<Link>& link) {
  const Duration interval = shared_.options.ping_interval;
  if (!link || !link->ready || shared_.now - link->pinged.value_or(link->last_received) < interval) return;
  link->pinged = shared_.now;
  shared_.act(Send{link->id, protocol::encode_ping(0)});
}

/// Closes a link from here.
void Links::cut(LinkId id, const Error& why) {
  shared_.act(Disconnect{id});
  on_closed(id, why);
}

void Links::on_closed(LinkId id, const Error& why) {
  std::optional<Link>* const link = find(id);
  if (link == nullptr) return;
  const bool was_ready = (*link)->ready;
  const bool lasted = was_ready && shared_.now - (*link)->since >= shared_.options.backoff_max;
  const std::string endpoint = (*link)->endpoint;
  link->reset();
  if (link == &main_) note_use(false);
  if (useless_since_) note_failure(endpoint, why);
  if (link == &candidate_ && main_ && main_->ready)
    next_move_ = shared_.now + move_pause;
  else if (link != &retired_)
    fail_attempt(why, lasted);
  if (!main_ && !candidate_ && link != &retired_) failure_ = why;
  if (was_ready) news_.push_back({LinkNews::Kind::lost, id, why.message()});
}

/// A link that worked for some time is replaced at once. Else the next attempt follows after a pause that grows while nothing
/// works.
void Links::fail_attempt(const Error& why, bool lasted) {
  shared_.last_link_error = why.context.empty() ? why.message() : why.context;
  if (lasted) {
    failures_ = 0;
    next_attempt_ = shared_.now;
    return;
  }
  ++failures_;
  const std::uint32_t rounds = failures_ / static_cast<std::uint32_t>(std::max<std::size_t>(1, targets()));
  next_attempt_ = shared_.now + shared_.pause(rounds);
}

void Links::move_if_useful() {
  if (!shared_.options.follow_leader || !main_ || !main_->ready || candidate_ || retired_ || shared_.now < next_move_) return;
  if (leader_.is_zero() || leader_ == main_->member) return;
  const auto address = addresses_.find(leader_);
  if (address == addresses_.end()) return;
  candidate_ = start(address->second);
}

void Links::on_connected(LinkId id) {
  std::optional<Link>* const link = find(id);
  if (link == nullptr) return;
  (*link)->last_received = shared_.now;
  protocol::ClientHello hello;
  hello.cluster = shared_.cluster;
  hello.timeline = shared_.timeline;
  hello.name = shared_.options.owner;
  shared_.act(Send{id, protocol::encode(hello)});
}

void Links::on_control_frame(LinkId id, const protocol::Frame& frame) {
  std::optional<Link>* const found = find(id);
  if (found == nullptr) return;
  Link& link = **found;
  link.last_received = shared_.now;
  link.pinged.reset();
  switch (frame.kind) {
    case protocol::FrameKind::ping: return shared_.act(Send{id, protocol::encode_pong(frame.id)});
    case protocol::FrameKind::farewell: {
      const auto why = protocol::decode_farewell(frame.payload);
      return cut(id, why ? *why : why.error());
    }
    case protocol::FrameKind::server_hello: return on_hello(link, frame);
    default: return;
  }
}

void Links::on_hello(Link& link, const protocol::Frame& frame) {
  const auto hello = protocol::decode_server_hello(frame.payload);
  if (!hello) return cut(link.id, hello.error());
  if (!shared_.cluster.is_zero() && hello->cluster != shared_.cluster)
    return cut(link.id, {Errc::wrong_cluster, link.endpoint + " belongs to cluster " + to_string(hello->cluster)});
  // The timeline may have been learned on another link after this one's hello was sent.
  if (!shared_.timeline.is_zero() && !hello->timeline.is_zero() && hello->timeline != shared_.timeline) {
    return cut(link.id, {Errc::wrong_cluster, link.endpoint + " has timeline " + to_string(hello->timeline) + ", not " +
                                                  to_string(shared_.timeline) +
                                                  ": the cluster was recreated or restored; restart the client to use it"});
  }
  shared_.cluster = hello->cluster;
  if (shared_.timeline.is_zero()) shared_.timeline = hello->timeline;
  if (hello->request_bytes_max != 0) shared_.request_bytes_max = hello->request_bytes_max;
  if (link.ready) return;  // a hello is repeated only to name the timeline or a new limit
  link.ready = true;
  ++connections_;
  link.since = shared_.now;
  link.member = hello->member;
  link.features = hello->features;
  requests_max_ = std::max<std::uint32_t>(1, hello->requests_max);
  if (candidate_ && candidate_->id == link.id)
    take_over();
  else if (candidate_)  // a second try, which is not needed any more
    shared_.act(Disconnect{std::exchange(candidate_, std::nullopt)->id});
  if (!hello->leader.is_zero()) return on_leader(hello->leader);
  shared_.last_link_error = main_->endpoint + " has no leader";
}

/// The candidate serves from now on.
void Links::take_over() {
  if (main_ && main_->ready)
    retire(LinkNews::Kind::retired, retired_max);
  else if (main_)
    shared_.act(Disconnect{main_->id});
  main_ = std::exchange(candidate_, std::nullopt);
  next_move_ = shared_.now + move_pause / 5;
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
  if (!main_ || !main_->ready || targets() + addresses_.size() < 2) return;
  const bool lasted = shared_.now - main_->since >= shared_.options.backoff_max;
  retire(LinkNews::Kind::abandoned, abandoned_max);
  fail_attempt(why, lasted);
}

void Links::reject(LinkId id, const Error& why) {
  if (find(id) != nullptr) cut(id, why);
}

void Links::learn(const std::vector<Member>& members) {
  addresses_.clear();
  for (const Member& member : members)
    if (!member.client_address.empty()) addresses_[member.id] = member.client_address;
}

void Links::close_all() {
  closed_ = true;
  for (std::optional<Link>* link : {&main_, &candidate_, &retired_}) {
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
  for (const std::optional<Link>* link : {&main_, &candidate_, &retired_}) {
    if (!*link) continue;
    if (!(*link)->ready) {
      consider((*link)->since + shared_.options.connect_timeout);
      continue;
    }
    consider((*link)->pinged.value_or((*link)->last_received) + shared_.options.ping_interval);
    consider((*link)->last_received + shared_.options.silence_max);
  }
  return earliest;
}

}  // namespace conclave::client
