#include "session_parts.hpp"

#include <algorithm>

#include "mutants.hpp"

namespace conclave::client {
namespace {
constexpr Duration members_refresh_interval = std::chrono::minutes(1);  // members are added, removed and moved
constexpr Duration short_refresh_interval = seconds(10);                // while the client expects further members
constexpr Duration first_refresh_interval = seconds(2);                 // while it lacks the leader's address
constexpr Duration revision_retry_pause = milliseconds(100);
constexpr std::size_t renewed_at_once_max = 10'000;
}  // namespace

void SessionCore::Parts::settle() {
  if (!std::exchange(unsettled, false) || closed) return;
  work();
  note_waiting();
}

/// The member list and the check of the revision are left out: nobody waits for them.
void SessionCore::Parts::note_waiting() {
  const auto link = links.serving();
  if (!link) return;
  const auto is_awaited = [&](const auto& item) {
    return item.second.link == *link && item.second.kind != InternalRequest::Kind::members &&
           item.second.kind != InternalRequest::Kind::check_revision;
  };
  links.on_waiting(operations.awaits(*link) || watches.awaits(*link) || std::ranges::any_of(internal_requests, is_awaited));
}

void SessionCore::Parts::work() {
  if (const auto before = links.retired(); before && !awaits(*before)) links.let_go();
  note_waiting();
  links.on_time();
  follow_link_news();
  const auto serving = links.serving();
  early_rows.keep_only(serving, links.retired());
  const auto link = serving && log_in(*serving) ? serving : std::nullopt;
  if (link && links.may_be_rolled_back()) check_revision(*link);  // before the client's own writes raise the revision
  renew_leases(link);
  report_lease_changes();
  if (!link) return;
  const bool members_old = members_requested != *link || shared.now - members_requested_at >= next_members_interval();
  // Only responses name the leader, and a client that just watches gets none.
  const bool probes = links.is_in_outage() && shared.now - members_requested_at >= shared.options.ping_interval;
  if ((shared.options.follow_leader && members_old) || probes) request_members(*link);
  if (links.looks_for_zone()) return;
  if (session.is_zero() && operations.wants_session()) open_session(*link);
  operations.flush(
      *link,
      std::min<std::uint32_t>(links.requests_max() / 2 + 1, static_cast<std::uint32_t>(shared.options.requests_in_flight_max)),
      session);
  watches.flush(*link);
}

/// While the leader's address is missing, the interval starts short and doubles, because a leader need not have one.
Duration SessionCore::Parts::next_members_interval() {
  const Duration usual = links.expects_members() ? short_refresh_interval : members_refresh_interval;
  if (!links.lacks_leader_address()) {
    leader_address_missing_since.reset();
    return usual;
  }
  if (links.leader() != members_requested_under) return {};  // the serving member may be removed right after its handover
  if (!leader_address_missing_since) leader_address_missing_since = shared.now;
  return std::clamp<Duration>(members_requested_at - *leader_address_missing_since, first_refresh_interval, usual);
}

void SessionCore::Parts::follow_link_news() {
  bool give_up_retired = false;
  for (const auto& [kind, link, why] : links.take_news()) {
    const bool lost = kind == LinkNews::Kind::lost || (mutants::resend_on_living_link && kind == LinkNews::Kind::retired);
    if (kind != LinkNews::Kind::retired) forget_internal_requests(link);  // all of them are safe to repeat
    if (lost) {
      watches.on_link_lost(link);
      operations.on_link_lost(link, why);
    } else {
      watches.on_link_retired(link, kind == LinkNews::Kind::retired);
      operations.on_link_retired(link);
    }
    if (kind == LinkNews::Kind::stalled && links.retired() == link) give_up_retired = operations.may_repeat_all(link);
  }
  if (give_up_retired) {
    links.let_go();
    return follow_link_news();
  }
  if (const auto failure = links.take_failure(); failure && shared.options.fail_fast) operations.fail_all(*failure);
  if (!shared.replaced) replacement_reported = false;
  if (const auto replacement = links.take_replacement()) on_replaced(*replacement);
}

/// The new cluster may give away at once what this client holds, and its revisions say nothing about the old ones.
void SessionCore::Parts::on_replaced(const Error& why) {
  if (!std::exchange(replacement_reported, true)) shared.act(OutageTold{false, shared.now, why.context, Errc::wrong_cluster});
  if (shared.options.follow_restore) {
    leases.lose_all();
    report_lease_changes();
    operations.fail_sent(why);
    watches.end_begun({Errc::compacted, "the cluster was restored, recreated or rolled back; read the keys again"});
    return;
  }
  // Waits end before their leases, so that they give this reason.
  operations.fail_all(why);
  watches.end_all(why);
  leases.lose_all();
  report_lease_changes();
}

void SessionCore::Parts::forget_internal_requests(LinkId link) {
  for (auto it = internal_requests.begin(); it != internal_requests.end();) {
    const InternalRequest& request = it->second;
    if (request.link != link) {
      ++it;
      continue;
    }
    if (request.kind == InternalRequest::Kind::open_session) opening = false;
    if (request.kind == InternalRequest::Kind::login) login.on_link_lost(link);
    for (const LeaseId lease : request.leases) leases.on_renewal_failed(lease, shared.now);
    it = internal_requests.erase(it);
  }
}

/// Whether a request on `link` still awaits its response.
bool SessionCore::Parts::awaits(LinkId link) const {
  return operations.awaits(link) || watches.awaits(link) ||
         std::any_of(internal_requests.begin(), internal_requests.end(),
                     [&](const auto& item) { return item.second.link == link; });
}

/// Moves away from a member that cannot serve requests at the moment.
void SessionCore::Parts::leave(LinkId link, const Error& why) {
  if (links.serving() != link) return;  // that is done already
  const bool needs_members = shared.options.follow_leader && (links.lacks_leader_address() || links.knows_no_other_member());
  links.abandon(why);
  follow_link_news();
  if (needs_members && links.retired() == link) request_members(link);  // a member answers that without a leader
}

bool SessionCore::Parts::log_in(LinkId link) {
  if (login.is_due(link, wants_login())) {
    const std::uint64_t wire_id = shared.next_wire_id();
    auto frame = login.begin(link, wire_id);
    if (frame) {
      internal_requests[wire_id] = {InternalRequest::Kind::login, link, {}, shared.now};
      shared.act(Send{link, std::move(*frame)});
    } else {
      refuse_login(frame.error());
    }
  }
  return login.opens(link);
}

void SessionCore::Parts::on_login_reply(LinkId link, const WireReply& reply) {
  if (const auto* answer = std::get_if<WireLoggedIn>(&reply.body)) {
    refusal_reported = false;
    return login.on_done(link, *answer);
  }
  const auto* refused = std::get_if<WireRefused>(&reply.body);
  const Error why =
      refused == nullptr ? Error{Errc::malformed, "the server sent an unexpected response to the login request"} : refused->error;
  if (const auto final = login.on_refused(link, why)) return refuse_login(*final);
  if (why.code == Errc::no_leader || why.code == Errc::shutting_down) leave(link, why);
}

/// Fails the requests and watches that wait for the login; the next request tries again.
void SessionCore::Parts::refuse_login(const Error& why) {
  if (!std::exchange(refusal_reported, true)) shared.act(OutageTold{false, shared.now, why.message(), Errc::unauthenticated});
  operations.on_login_refused(why);
  watches.on_login_refused(why);
}

void SessionCore::Parts::open_session(LinkId link) {
  if (opening || shared.now < open_not_before) return;
  if (nonce == 0) nonce = shared.prng.next() | 1;
  opening = true;
  const std::uint64_t wire_id = shared.next_wire_id();
  internal_requests[wire_id] = {InternalRequest::Kind::open_session, link, {}, shared.now};
  shared.act(Send{link, shared.encoder.session_open(wire_id, nonce, shared.options.session_ttl, shared.options.owner)});
}

/// A session only remembers the outcomes of writes that may be repeated, so without such writes nothing depends on it.
bool SessionCore::Parts::is_session_idle() const {
  const auto since = operations.idle_since(session);
  return since && shared.now - *since >= shared.options.session_idle_max && !operations.wants_session();
}

void SessionCore::Parts::renew_leases(std::optional<LinkId> link) {
  std::vector<LeaseId> due = leases.take_due(shared.now);
  if (due.empty()) return;
  if (leases.size() == 1 && due.front() == session && is_session_idle() && shared.options.may_end_session()) {
    // It would also expire, but many expiries raise an alert.
    if (link) shared.act(Send{*link, shared.encoder.session_close(shared.next_wire_id(), session)});
    return lose_session();
  }
  if (!link) {
    for (const LeaseId lease : due) leases.on_renewal_failed(lease, shared.now);
    return;
  }
  for (std::size_t first = 0; first < due.size(); first += renewed_at_once_max) {
    std::vector<LeaseId> some(due.data() + first, due.data() + std::min(first + renewed_at_once_max, due.size()));
    const std::uint64_t wire_id = shared.next_wire_id();
    shared.act(Send{*link, shared.encoder.write(wire_id, Write{Write::LeaseRenew{some}, {}}, {})});
    internal_requests[wire_id] = {InternalRequest::Kind::renew, *link, std::move(some), shared.now};
  }
}

void SessionCore::Parts::request_members(LinkId link) {
  members_requested = link;
  members_requested_at = shared.now;
  members_requested_under = links.leader();
  const std::uint64_t wire_id = shared.next_wire_id();
  internal_requests[wire_id] = {InternalRequest::Kind::members, link, {}, shared.now};
  shared.act(Send{link, shared.encoder.ask(wire_id, Ask{Ask::MemberList{}})});
}

/// A rollback of the disks keeps the timeline, so only the revision shows it. Most responses may rightly name an old revision, but
/// not a linearizable read, at whichever member. Every user may ask for the lease 0, which never exists.
void SessionCore::Parts::check_revision(LinkId link) {
  if (revision_requested == link && shared.now < revision_retry_at) return;
  std::erase_if(internal_requests, [](const auto& item) { return item.second.kind == InternalRequest::Kind::check_revision; });
  revision_requested = link;
  revision_retry_at = Instant::max();
  const std::uint64_t wire_id = shared.next_wire_id();
  internal_requests[wire_id] = {InternalRequest::Kind::check_revision, link, {}, shared.now, links.revision()};
  shared.act(Send{link, shared.encoder.read(wire_id, Read{Read::LeaseTimeToLive{}})});
}

void SessionCore::Parts::on_revision_reply(const InternalRequest& request, const WireReply& reply) {
  revision_retry_at = shared.now + revision_retry_pause;
  const auto* refused = std::get_if<WireRefused>(&reply.body);
  if (refused == nullptr) return;
  if (refused->error.code == Errc::unauthenticated && shared.options.user.empty()) return links.skip_revision_check();
  if (refused->error.code != Errc::lease_not_found) return;
  links.on_revision_checked(request.seen, reply.header.revision);
  follow_link_news();
}

void SessionCore::Parts::report_lease_changes() {
  for (const LeaseTold& told : leases.take_news(shared.now)) {
    if (told.lease == session && told.health == LeaseHealth::lost) lose_session();
    shared.act(told);
  }
}

void SessionCore::Parts::lose_session() {
  const LeaseId lost = std::exchange(session, LeaseId{});
  nonce = 0;
  leases.remove(lost);
  operations.on_session_gone(lost);
}

void SessionCore::Parts::on_reply(LinkId link, const protocol::Frame& frame) {
  auto reply = decode_reply(frame);
  if (reply) {
    if (auto whole = early_rows.move_into(link, frame.id, *reply); !whole) reply = fail(whole.error());
  }
  if (!reply) {
    operations.on_unreadable(link, frame.id, reply.error());
    links.reject(link, reply.error());
    return follow_link_news();
  }
  if (auto* answer = std::get_if<Reply>(&reply->body)) shared.home.take_off(*answer);
  if (links.serving() == link) links.on_leader(reply->header.leader);
  links.on_revision(reply->header.revision);
  if (const auto request = internal_requests.find(frame.id); request != internal_requests.end()) {
    InternalRequest mine = std::move(request->second);
    internal_requests.erase(request);
    return on_internal_reply(std::move(mine), frame.id, *reply);
  }
  switch (watches.on_reply(frame.id, *reply)) {
    case WatchBook::After::elsewhere: return leave(link, {Errc::overloaded, "the member cannot serve a watch"});
    case WatchBook::After::log_in: return login.on_unknown_caller(link, frame.id);
    case WatchBook::After::done:
    case WatchBook::After::not_ours: break;
  }
  const LeaseId session_before = session;
  switch (operations.on_reply(link, frame.id, std::move(*reply))) {
    case Operations::After::session_gone:
      if (session == session_before && !session.is_zero()) lose_session();
      return;
    case Operations::After::elsewhere: return leave(link, {Errc::no_leader, "the member has no leader"});
    case Operations::After::at_leader: return links.want_leader();
    case Operations::After::log_in: return login.on_unknown_caller(link, frame.id);
    case Operations::After::done:
    case Operations::After::retry:
    case Operations::After::not_ours: return;
  }
}

void SessionCore::Parts::on_reply_rows(LinkId link, const protocol::Frame& frame) {
  if (!operations.awaits(link, frame.id)) return early_rows.drop(link, frame.id);
  auto rows = decode_reply_rows(frame);
  if (rows) return early_rows.add(link, frame.id, std::move(*rows));
  operations.on_unreadable(link, frame.id, rows.error());
  links.reject(link, rows.error());
  follow_link_news();
}

void SessionCore::Parts::on_internal_reply(InternalRequest request, std::uint64_t wire_id, const WireReply& reply) {
  const auto* refusal = std::get_if<WireRefused>(&reply.body);
  const bool unknown_caller = refusal != nullptr && refusal->error.code == Errc::unauthenticated && !shared.options.user.empty();
  if (unknown_caller && request.kind != InternalRequest::Kind::login) login.on_unknown_caller(request.link, wire_id);
  switch (request.kind) {
    case InternalRequest::Kind::login: return on_login_reply(request.link, reply);
    case InternalRequest::Kind::check_revision: return on_revision_reply(request, reply);
    case InternalRequest::Kind::members:
      if (unknown_caller) members_requested = LinkId();
      if (const auto* answer = std::get_if<Reply>(&reply.body))
        if (const auto* list = std::get_if<MemberList>(&answer->body); list != nullptr && shared.options.follow_leader)
          links.learn(list->members);
      return;
    case InternalRequest::Kind::open_session:
      opening = false;
      if (const auto* opened = std::get_if<WireSessionOpened>(&reply.body)) {
        session = opened->id;
        leases.add(session, opened->ttl, request.sent);
        return;
      }
      open_not_before = shared.now + shared.prng.between(shared.options.backoff_min, shared.options.backoff_min * 4);
      if (const auto* refused = std::get_if<WireRefused>(&reply.body)) {
        if (!unknown_caller) operations.on_session_refused(refused->error);
        if (refused->error.code == Errc::no_leader || refused->error.code == Errc::shutting_down)
          leave(request.link, refused->error);
      }
      return;
    case InternalRequest::Kind::renew:
      if (const auto* answer = std::get_if<Reply>(&reply.body)) {
        if (const auto* renewed = std::get_if<LeaseRenewed>(&answer->body)) {
          for (std::size_t i = 0; i < renewed->rows.size(); ++i) {
            const Duration age = reply.lease_ages.empty() ? Duration() : reply.lease_ages[i];
            leases.on_renewed(renewed->rows[i].id, renewed->rows[i].ttl, request.sent - age);
          }
          return;
        }
      }
      for (const LeaseId lease : request.leases) leases.on_renewal_failed(lease, shared.now);
      return;
  }
}

void SessionCore::Parts::on_push(LinkId link, const protocol::Frame& frame) {
  auto push = decode_push(frame);
  if (!push) {
    if (push.error().code != Errc::unsupported) links.reject(link, push.error());
    return follow_link_news();
  }
  if (auto* events = std::get_if<EventsPush>(&*push)) {
    links.on_revision(events->revision);
    shared.home.take_off(events->events);
    return watches.on_push(std::move(*events));
  }
  if (const auto* bookmark = std::get_if<BookmarkPush>(&*push)) {
    links.on_revision(bookmark->revision);
    return watches.on_push(*bookmark);
  }
  if (const auto* turn = std::get_if<TurnPush>(&*push)) {
    links.on_revision(turn->turn.revision);
    return watches.on_push(*turn);
  }
  if (const auto* ended = std::get_if<WatchEndedPush>(&*push)) {
    if (watches.on_push(*ended) == WatchBook::After::elsewhere) leave(link, {Errc::shutting_down, "the member ended a watch"});
    return;
  }
  const auto& news = std::get<LeaderNewsPush>(*push);
  if (news.has_leader) return links.on_leader(news.leader);
  leave(link, {Errc::no_leader, "the member has no leader"});
}

}  // namespace conclave::client
