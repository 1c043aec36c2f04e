#include "operations.hpp"

#include <algorithm>

#include "conclave/base/limit.hpp"
#include "conclave/protocol/frame.hpp"
#include "conclave/protocol/limits.hpp"

namespace conclave::client {
namespace {
constexpr std::uint64_t session_window = 1024;
constexpr Duration order_kept_for = milliseconds(100);
/// Renewals cannot overtake what has been sent, so further writes wait here.
constexpr std::size_t unanswered_bytes_max = 4 << 20;
constexpr std::size_t large_frame_bytes = 8 << 10;

/// Then another member's answer is no answer. The others are carried out by whoever leads.
bool is_about_one_member(const Request& request) {
  const auto* ask = std::get_if<Ask>(&request);
  return ask != nullptr && (std::holds_alternative<Ask::Status>(ask->body) || std::holds_alternative<Ask::MemberList>(ask->body) ||
                            std::holds_alternative<Ask::Hash>(ask->body) || std::holds_alternative<Ask::Snapshot>(ask->body) ||
                            std::holds_alternative<Ask::RevisionTimes>(ask->body));
}

/// The key that a sequence put completed; empty for other requests.
Result<std::string> key_made_by(const Result<Reply>& outcome) {
  if (!outcome) return fail(outcome.error());
  const auto* put = std::get_if<PutResult>(&outcome->body);
  return put == nullptr ? std::string() : put->key;
}

}  // namespace

OperationId Operations::submit(Request&& request, Instant deadline) {
  const OperationId id(next_id_++);
  if (operations_.size() >= shared_.options.requests_queued_max) {
    ++shared_.stats.requests;
    ++shared_.stats.failures;
    shared_.act(Completed{id, fail(Errc::overloaded, "too many requests are pending in this client; retry later")});
    return id;
  }
  operations_.try_emplace(id, std::move(request), deadline).first->second.submitted = shared_.now;
  deadlines_.insert({deadline, id});
  to_send_.insert(id);
  return id;
}

bool Operations::needs_session(const Operation& operation) const {
  const auto* write = std::get_if<Write>(&operation.request);
  return write != nullptr && shared_.options.use_session && !std::holds_alternative<Write::LeaseRenew>(write->body);
}

bool Operations::repeatable(const Operation& operation) const {
  const auto* ask = std::get_if<Ask>(&operation.request);
  if (ask != nullptr && std::holds_alternative<AccessChange>(ask->body)) return false;  // a second one may be refused by the first
  const auto* write = std::get_if<Write>(&operation.request);
  return write == nullptr || shared_.options.use_session || std::holds_alternative<Write::LeaseRenew>(write->body);
}

bool Operations::may_have_changed(const Operation& operation) {
  const bool reads = std::holds_alternative<Read>(operation.request) || is_about_one_member(operation.request);
  return !reads && (operation.in_flight || operation.may_have_happened);
}

bool Operations::wants_session() const {
  return std::any_of(to_send_.begin(), to_send_.end(), [&](OperationId id) { return needs_session(operations_.at(id)); });
}

bool Operations::awaits(LinkId link) const {
  const auto found = in_flight_.find(link);
  return found != in_flight_.end() && !found->second.empty();
}

bool Operations::awaits(LinkId link, std::uint64_t wire_id) {
  InFlight& in_flight = in_flight_[link];
  const auto found = in_flight.lower_bound({wire_id, OperationId()});
  return found != in_flight.end() && found->first == wire_id;
}

bool Operations::may_repeat_all(LinkId link) const {
  const auto found = in_flight_.find(link);
  return found == in_flight_.end() || std::all_of(found->second.begin(), found->second.end(), [&](const auto& item) {
           const Operation& operation = operations_.at(item.second);
           const auto* ask = std::get_if<Ask>(&operation.request);
           if (ask == nullptr) return repeatable(operation);
           return std::holds_alternative<Ask::Status>(ask->body) || std::holds_alternative<Ask::MemberList>(ask->body);
         });
}

/// Writes that a program sends one after the other without waiting mostly take effect in that order, because they go the same way.
/// Over a new link they could overtake those before them, so they wait for these, but not for long.
bool Operations::writes_wait() const {
  if (!retired_ || shared_.now >= writes_wait_until_) return false;
  const auto before = in_flight_.find(*retired_);
  return before != in_flight_.end() && std::any_of(before->second.begin(), before->second.end(), [&](const auto& item) {
           return std::holds_alternative<Write>(operations_.at(item.second).request);
         });
}

bool Operations::is_filled(LinkId link) const {
  const auto frames = large_frames_.find(link);
  if (frames == large_frames_.end()) return false;
  std::size_t bytes = 0;
  for (const auto& [wire_id, size] : frames->second) bytes += size;
  return bytes >= unanswered_bytes_max;
}

RequestSeq Operations::first_outstanding() const { return outstanding_.empty() ? next_sequence_ : outstanding_.front(); }

void Operations::flush(LinkId link, std::uint32_t in_flight_max, LeaseId session) {
  if (session != sequence_session_) {
    sequence_session_ = session;
    last_write_ = shared_.now;
    next_sequence_ = RequestSeq(1);
    outstanding_.clear();
  }
  bool hold_writes = writes_wait() || is_filled(link);
  const InFlight& on_link = in_flight_[link];
  for (auto it = to_send_.begin(); it != to_send_.end() && on_link.size() < in_flight_max;) {
    const OperationId id = *it;
    Operation& operation = operations_.at(id);
    const bool waits_for_session = needs_session(operation) && session.is_zero();
    const bool waits_for_others = hold_writes && std::holds_alternative<Write>(operation.request);
    if (operation.not_before > shared_.now || waits_for_session || waits_for_others) {
      ++it;
      continue;
    }
    if (needs_session(operation) && operation.sequence.is_zero()) {
      if (next_sequence_.value() >= first_outstanding().value() + session_window) {
        ++it;
        continue;
      }
      operation.session = session;
      operation.sequence = next_sequence_;
      outstanding_.insert(next_sequence_);
      next_sequence_ = next_sequence_.next();
    }
    it = to_send_.erase(it);
    send(id, operation, link);
    hold_writes = hold_writes || is_filled(link);
  }
}

Bytes Operations::encode(const Operation& operation) {
  if (const auto* write = std::get_if<Write>(&operation.request)) {
    const SessionStamp stamp =
        operation.sequence.is_zero() ? SessionStamp{} : SessionStamp{operation.session, operation.sequence, first_outstanding()};
    return shared_.encoder.write(operation.wire_id, *write, stamp);
  }
  if (const auto* read = std::get_if<Read>(&operation.request)) return shared_.encoder.read(operation.wire_id, *read);
  return shared_.encoder.ask(operation.wire_id, std::get<Ask>(operation.request));
}

void Operations::send(OperationId id, Operation& operation, LinkId link) {
  if (!std::exchange(operation.is_at_home, true)) shared_.home.put_before(operation.request);
  if (operation.wire_id != 0) ++shared_.stats.retries;
  operation.wire_id = shared_.next_wire_id();
  Bytes frame = encode(operation);
  const std::size_t bytes = frame.size() - protocol::frame_header_bytes;
  if (bytes > shared_.request_bytes_max)  // a member would close the link for it, and that of every repeat
    return complete(id, too_large("a request", bytes, "bytes", shared_.request_bytes_max));
  if (bytes >= large_frame_bytes) large_frames_[link][operation.wire_id] = bytes;
  operation.sent = shared_.now;
  operation.in_flight = true;
  operation.link = link;
  in_flight_[link].insert({operation.wire_id, id});
  watches_.on_sending(id, link, operation.wire_id);
  shared_.act(Send{link, std::move(frame)});
}

void Operations::on_link_retired(LinkId link) {
  retired_ = link;
  writes_wait_until_ = shared_.now + order_kept_for;
}

void Operations::on_link_lost(LinkId link, const std::string& why) {
  if (retired_ == link) retired_.reset();
  large_frames_.erase(link);
  const auto lost = in_flight_.extract(link);
  if (lost.empty()) return;
  for (const auto& [wire_id, id] : lost.mapped()) {
    Operation& operation = operations_.at(id);
    operation.in_flight = false;
    operation.may_have_happened = true;
    if (repeatable(operation))
      to_send_.insert(id);
    else
      complete(id, fail(Errc::connection_lost, why));
  }
}

/// What was sent with that number is under way no more.
std::optional<OperationId> Operations::take_answered(LinkId link, std::uint64_t wire_id) {
  if (const auto frames = large_frames_.find(link); frames != large_frames_.end()) frames->second.erase(wire_id);
  InFlight& in_flight = in_flight_[link];
  const auto it = in_flight.lower_bound({wire_id, OperationId()});
  if (it == in_flight.end() || it->first != wire_id) return std::nullopt;
  const OperationId id = it->second;
  in_flight.erase(it);
  operations_.at(id).in_flight = false;
  return id;
}

void Operations::on_unreadable(LinkId link, std::uint64_t wire_id, const Error& why) {
  if (const auto id = take_answered(link, wire_id))
    complete(*id, fail(Errc::internal, "cannot decode the server's response: " + why.message()));
}

Operations::After Operations::on_reply(LinkId link, std::uint64_t wire_id, WireReply&& reply) {
  const auto answered = take_answered(link, wire_id);
  if (!answered) return After::not_ours;
  const OperationId id = *answered;
  Operation& operation = operations_.at(id);
  if (const auto* refused = std::get_if<WireRefused>(&reply.body)) return on_refused(id, operation, *refused);
  // Who renews by hand counts the whole TTL from the call.
  if (std::ranges::any_of(reply.lease_ages, [&](Duration age) { return operation.sent - age < operation.submitted; }))
    return on_refused(id, operation, {{Errc::unknown_outcome, "the renewal has not committed yet"}, {}});
  if (auto* body = std::get_if<Reply>(&reply.body)) {
    body->header.cluster = shared_.timelines.own().cluster;
    complete(id, std::move(*body));
    return After::done;
  }
  complete(id, fail(Errc::malformed, "the server sent a response of an unexpected type"));
  return After::done;
}

Operations::After Operations::on_refused(OperationId id, Operation& operation, const WireRefused& refused) {
  const Errc code = refused.error.code;
  // A member that is joining refuses its list of members, and any other member's will do.
  const auto* ask = std::get_if<Ask>(&operation.request);
  const bool others_can_answer = code == Errc::no_leader && shared_.options.endpoints.size() > 1 && ask != nullptr &&
                                 std::holds_alternative<Ask::MemberList>(ask->body);
  const bool about_one_member = is_about_one_member(operation.request) && !others_can_answer;
  operation.refusal = refused.error.message();
  if (code == Errc::unauthenticated && !shared_.options.user.empty()) {  // no session remembers that: the sequence stays
    retry_later(id, operation);
    return After::log_in;
  }
  if (worth_retrying(code) && !about_one_member) {
    retry_later(id, operation);
    if (code == Errc::not_leader && std::holds_alternative<Ask>(operation.request)) return After::at_leader;
    return code == Errc::no_leader || code == Errc::shutting_down ? After::elsewhere : After::retry;
  }
  if (code == Errc::session_expired && !operation.sequence.is_zero()) {
    const bool earlier_try = operation.may_have_happened;
    release_sequence(operation);
    if (earlier_try) {
      complete(id, fail(Errc::unknown_outcome,
                        "the session expired before an earlier attempt got a response; the write may have been applied"));
    } else {
      to_send_.insert(id);
    }
    return After::session_gone;
  }
  if (certainty(code) == Certainty::unknown && repeatable(operation) && !about_one_member) {
    operation.may_have_happened = true;
    retry_later(id, operation);
    return After::retry;
  }
  // no_space is refused at the door, where the session's memory is not asked, and so would be every repeat until there is room. No
  // session remembers a change of the cluster, so its repeat may be refused just because the first attempt succeeded.
  if ((code == Errc::no_space && operation.may_have_happened) || (ask != nullptr && may_have_changed(operation))) {
    complete(id, fail(Errc::unknown_outcome, refused.error.message() + "; an earlier attempt may have been applied"));
    return After::done;
  }
  complete(id, fail(refused.error));
  return After::done;
}

void Operations::retry_later(OperationId id, Operation& operation) {
  operation.not_before = shared_.now + shared_.pause(operation.refusals++);
  to_send_.insert(id);
}

/// In the order in which they were asked.
std::vector<OperationId> Operations::all() const {
  std::vector<OperationId> ids;
  ids.reserve(operations_.size());
  for (const auto& [id, operation] : operations_) ids.push_back(id);
  std::sort(ids.begin(), ids.end());
  return ids;
}

void Operations::on_session_gone(LeaseId session) {
  std::vector<OperationId> sent;
  for (const OperationId id : all()) {
    Operation& operation = operations_.at(id);
    if (operation.sequence.is_zero() || operation.session != session) continue;
    if (operation.in_flight || operation.may_have_happened)
      sent.push_back(id);
    else
      release_sequence(operation);  // it was never sent: it gets a number of the next session
  }
  for (const OperationId id : sent)
    complete(id, fail(Errc::unknown_outcome, "the session was lost before the response arrived; the write may have been applied"));
}

void Operations::on_session_refused(const Error& why) {
  const bool may_change = worth_retrying(why.code) || certainty(why.code) == Certainty::unknown;
  for (const OperationId id : all()) {
    Operation& operation = operations_.at(id);
    if (!needs_session(operation) || !operation.sequence.is_zero()) continue;
    operation.refusal = "cannot open a session: " + why.message();
    if (!may_change) complete(id, fail(why));
  }
}

void Operations::on_login_refused(const Error& why) {
  for (const OperationId id : std::vector<OperationId>(to_send_.begin(), to_send_.end())) {
    const bool earlier_try = operations_.at(id).may_have_happened;
    complete(id,
             fail(earlier_try ? Error{Errc::unknown_outcome, why.message() + "; an earlier attempt may have been applied"} : why));
  }
}

void Operations::release_sequence(Operation& operation) {
  if (operation.sequence.is_zero()) return;
  last_write_ = shared_.now;
  if (operation.session == sequence_session_) outstanding_.erase(operation.sequence);
  operation.sequence = RequestSeq{};
  operation.session = LeaseId{};
}

void Operations::complete(OperationId id, Result<Reply>&& outcome) {
  const auto it = operations_.find(id);
  ClientStats& stats = shared_.stats;
  const auto latency = std::chrono::duration_cast<microseconds>(shared_.now - it->second.submitted);
  ++stats.requests;
  if (!outcome) ++stats.failures;
  stats.latency_sum += latency;
  stats.latency_max = std::max(stats.latency_max, latency);
  release_sequence(it->second);
  if (it->second.in_flight) in_flight_[it->second.link].erase({it->second.wire_id, id});
  deadlines_.erase({it->second.deadline, id});
  to_send_.erase(id);
  operations_.erase(it);
  const Result<std::string> made = key_made_by(outcome);
  shared_.act(Completed{id, std::move(outcome)});
  watches_.on_write_done(id, made);
}

void Operations::give_up(OperationId id, Operation& operation) {
  const bool sent = operation.in_flight || operation.may_have_happened;
  std::string why = "the request timed out";
  if (!operation.refusal.empty()) why += " (" + operation.refusal + ")";
  if (!shared_.last_link_error.empty()) why = shared_.last_link_error;
  if (shared_.replaced && !may_have_changed(operation)) return complete(id, fail(Errc::wrong_cluster, why));
  complete(id, fail(sent ? Errc::timeout : Errc::not_sent, why));
}

void Operations::cancel(OperationId id) {
  const auto it = operations_.find(id);
  if (it == operations_.end()) return;
  complete(id, fail(may_have_changed(it->second) ? Errc::unknown_outcome : Errc::cancelled, "the caller cancelled the request"));
}

void Operations::fail_one(OperationId id, const Error& error) {
  const auto it = operations_.find(id);
  if (it == operations_.end()) return;
  const bool sent = it->second.in_flight || it->second.may_have_happened;
  const bool unknown = error.code == Errc::wrong_cluster ? may_have_changed(it->second) : sent;
  complete(id, fail(unknown ? Error{Errc::unknown_outcome, error.message()} : error));
}

void Operations::fail_all(const Error& error) {
  for (const OperationId id : all()) fail_one(id, error);
}

void Operations::fail_all_but_revocations(const Error& error) {
  for (const OperationId id : all()) {
    const auto* write = std::get_if<Write>(&operations_.at(id).request);
    if (write == nullptr || !std::holds_alternative<Write::LeaseRevoke>(write->body)) fail_one(id, error);
  }
}

void Operations::fail_sent(const Error& error) {
  for (const OperationId id : all())
    if (may_have_changed(operations_.at(id))) complete(id, fail(Errc::unknown_outcome, error.message()));
}

void Operations::on_time() {
  while (!deadlines_.empty() && deadlines_.front().first <= shared_.now) {
    const OperationId id = deadlines_.front().second;
    give_up(id, operations_.at(id));
  }
}

std::optional<Instant> Operations::next_deadline() const {
  std::optional<Instant> earliest;
  if (!deadlines_.empty()) earliest = deadlines_.front().first;
  if (!to_send_.empty() && writes_wait() && (!earliest || writes_wait_until_ < *earliest)) earliest = writes_wait_until_;
  for (const OperationId id : to_send_) {
    const Instant at = operations_.at(id).not_before;
    if (at > shared_.now && (!earliest || at < *earliest)) earliest = at;
  }
  return earliest;
}

}  // namespace conclave::client
