#include "apply_run.hpp"

#include <algorithm>
#include <array>
#include <limits>
#include <memory>
#include <utility>

#include "conclave/base/rare_branch.hpp"
#include "mutants.hpp"
#include "op_run.hpp"
#include "outcome.hpp"
#include "rules.hpp"
#include "validate.hpp"

namespace conclave::mvcc {
namespace {

constexpr std::size_t expected_max = 64;  // their slots and values stay in the nearer caches

Refused refused(const Error& error) { return {error.code, error.context, {}}; }

}  // namespace

/// Only the memory is touched: what a command finds is decided when it is its turn.
void ApplyRun::expect_keys(std::span<const Command> commands) const {
  std::array<ByteView, expected_max> keys;
  std::size_t count = 0;
  for (const Command& command : commands) {
    const auto* op = std::get_if<Op>(&command.body);
    const auto* put = op == nullptr ? nullptr : std::get_if<PutOp>(&op->body);
    if (put != nullptr) keys[count++] = put->key;
  }
  state_.kv.keys().expect({keys.data(), count}, KeyIndex::Use::change);
}

ApplyResult ApplyRun::run(const Batch& batch) {
  state_.meta.stamp = std::max(state_.meta.stamp, batch.stamp);
  if (state_.meta.gap.is_open() && !batch.first_revision.is_zero()) close_gap(batch.first_revision);
  quota_bytes_ = batch.quota_bytes;
  if (state_.refused_at && quota_bytes_ > state_.refused_at->quota_bytes) state_.refused_at.reset();
  result_.responses.reserve(batch.commands.size());
  for (const Command& each : batch.commands) {
    if (position_ % expected_max == 0) {
      const auto rest = batch.commands.subspan(position_);
      expect_keys(rest.first(std::min(rest.size(), expected_max)));
    }
    result_.responses.push_back(command(each, batch.version));
    ++position_;
  }
  state_.meta.applied = index_;
  state_.meta.applied_term = term_;
  write_lease_rows();
  if (!result_.events.empty()) result_.delta.changes.emplace_back(HistoryRow{result_.events.back()->revision, result_.events});
  state_.window.shrink_to(state_.config.history_window_bytes);
  result_.delta.meta = state_.meta;
  return std::move(result_);
}

Response ApplyRun::command(const Command& command, MachineVersion version) {
  if (const auto* undecodable = std::get_if<Undecodable>(&command.body))
    return *refusal(undecodable->code, "the request does not decode");
  if (version > state_.meta.machine_version) {
    return *refusal(Errc::unsupported,
                    "a batch of machine version " + to_string(version) + "; in force is " + to_string(state_.meta.machine_version));
  }
  // Before the session is asked, so that it does not remember this: the same request may come again with a login.
  if (auto known = identify(command); !known.has_value()) return *refusal(known.error().code, known.error().context);
  return command.envelope.session.is_zero() ? execute(command) : in_session(command);
}

Response ApplyRun::in_session(const Command& command) {
  if (const ResponsePtr answer = answer_of_session(command.envelope)) return *answer;
  Response response = execute(command);
  remember(command.envelope, response);
  return response;
}

ResponsePtr ApplyRun::answer_of_session(const Envelope& envelope) {
  const LeaseId id = envelope.session;
  const LeaseTable::Lease* lease = state_.leases.find(id);
  if (lease == nullptr || !lease->row().session) return refusal(Errc::session_expired, "no session " + to_string(id));
  if (!lease->alive_at(state_.meta.stamp)) return refusal(Errc::session_expired, "session " + to_string(id) + " is dead");
  if (!may_use_session(lease->row())) return refusal(Errc::permission_denied, "session " + to_string(id) + " is another user's");

  const RequestSeq sequence = envelope.sequence;
  const RequestSeq first = std::max({lease->row().first_outstanding, envelope.first_outstanding, RequestSeq(1)});
  if (sequence < first && !mutants::execute_stale) {
    CONCLAVE_RARE_BRANCH("mvcc: a write arrives after its session has forgotten it");
    return refusal(Errc::stale_sequence, "sequence " + to_string(sequence) + "; the first outstanding is " + to_string(first));
  }
  if (ResponsePtr known = state_.sessions.outcome(id, sequence); known && !mutants::reexecute_repeat) {
    CONCLAVE_RARE_BRANCH("mvcc: a repeated write gets its first outcome");
    return known;
  }
  if (sequence >= first && sequence.minus(first) >= state_.config.limits.session_window) {
    return refusal(Errc::sequence_window, "sequence " + to_string(sequence) + "; allowed are " + to_string(first) + " and the " +
                                              std::to_string(state_.config.limits.session_window - 1) + " above");
  }
  if (first != lease->row().first_outstanding) {
    for (const RequestSeq gone : state_.sessions.forget_below(id, first))
      result_.delta.changes.emplace_back(OutcomeErase{id, gone});
    state_.leases.set_first_outstanding(id, first);
    leases_changed_.push_back(id);
  }
  return nullptr;
}

void ApplyRun::remember(const Envelope& envelope, const Response& response) {
  // Gone: the request has closed its own session.
  const LeaseTable::Lease* lease = state_.leases.find(envelope.session);
  if (lease == nullptr || envelope.sequence < lease->row().first_outstanding) return;
  auto kept = std::make_shared<const Response>(
      worth_keeping(response, state_.sessions.read_bytes(envelope.session), state_.config.limits, state_.meta.machine_version));
  state_.sessions.remember(envelope.session, envelope.sequence, kept);
  result_.delta.changes.emplace_back(OutcomeRow{envelope.session, envelope.sequence, std::move(kept)});
}

ResponsePtr ApplyRun::refusal(Errc code, std::string context) const {
  return std::make_shared<const Response>(Response{state_.meta.revision, Refused{code, std::move(context), {}}});
}

Limits ApplyRun::limits_in_force() const {
  Limits limits = state_.config.limits;
  if (state_.meta.machine_version < large_changes) {
    limits.value_bytes_max = std::min(limits.value_bytes_max, default_value_bytes);
    limits.txn_operations_max = std::min(limits.txn_operations_max, default_txn_operations);
    return limits;
  }
  limits.keys_changed_max = limits.lease_keys_max = std::numeric_limits<std::size_t>::max();
  limits.keys_scanned_max += 4 * state_.kv.keys().size();
  // A client that takes only one frame is better refused than left without the result.
  if (envelope_.is_streamed()) limits.response_bytes_max = limits.streamed_bytes_max;
  return limits;
}

Response ApplyRun::execute(const Command& command) {
  envelope_ = command.envelope;
  reserve_ = command.reserve;
  if (auto may = check_access(command); !may.has_value()) return {state_.meta.revision, refused(may.error())};
  if (auto valid = validate(command.guards, state_.config.limits); !valid.has_value()) {
    return {state_.meta.revision, refused(valid.error())};
  }
  for (const Guard& guard : command.guards) {
    if (auto held = check_guard(state_, guard); !held.has_value()) return {state_.meta.revision, refused(held.error())};
  }
  Result<ResponseBody> done = std::visit([this](const auto& each) { return body(each); }, command.body);
  if (!done.has_value()) return {state_.meta.revision, refused(done.error())};
  return {state_.meta.revision, std::move(*done)};
}

Result<ResponseBody> ApplyRun::body(const Op& op) {
  const Limits limits = limits_in_force();
  if (auto valid = validate(op, limits, state_.meta.machine_version); !valid.has_value()) return fail(valid.error());
  KvChange change(state_.kv, state_.leases, limits, state_.meta.revision.next());
  Result<OpResult> result = OpRun(change, state_.leases, limits, state_.meta.stamp).run(op);
  if (!result.has_value()) return fail(result.error());
  if (change.grows() && state_.kv.data_bytes() > bytes_allowed()) return no_room("the data would take", change.bytes_before());
  if (!state_.quotas.empty()) {
    if (auto room = state_.quotas.admits(change.events(), reserve_); !room.has_value()) return fail(room.error());
  }
  finish(change);
  return std::visit([](auto&& each) { return ResponseBody(std::forward<decltype(each)>(each)); }, std::move(result->body));
}

void ApplyRun::finish(KvChange& change) {
  if (change.empty()) return;
  auto batch = std::make_shared<EventBatch>();
  batch->revision = change.revision();
  batch->events = change.take_events();
  if (!user_.empty() && state_.meta.machine_version >= rules::users_in_history) batch->user = user_;
  KeyErase erased;
  erased.tombstones.reserve(static_cast<std::size_t>(std::ranges::count(batch->events, EventKind::erase, &Event::kind)));
  for (const Event& event : batch->events) {
    if (event.kind == EventKind::put) {
      result_.delta.changes.emplace_back(KeyRow{event.kv});
    } else {
      erased.tombstones.push_back(event.kv);
    }
  }
  if (!erased.tombstones.empty()) result_.delta.changes.emplace_back(std::move(erased));
  if (!state_.quotas.empty()) state_.quotas.on_events(batch->events);
  state_.meta.revision = batch->revision;
  state_.window.push(batch);
  result_.events.push_back(std::move(batch));
}

Result<ResponseBody> ApplyRun::body(const Compact& compact) {
  if (compact.revision > state_.meta.revision) {
    return fail(Errc::future_revision,
                "revision " + to_string(compact.revision) + "; the newest is " + to_string(state_.meta.revision));
  }
  if (compact.revision > state_.meta.compacted) {
    state_.meta.compacted = compact.revision;
    state_.window.drop_below(compact.revision);
    result_.delta.changes.emplace_back(HistoryErase{compact.revision});
  }
  return Compacted{state_.meta.compacted};
}

Result<ResponseBody> ApplyRun::body(const SetMachineVersion& set) {
  if (set.version < state_.meta.machine_version) {
    return fail(Errc::invalid_argument,
                "machine version " + to_string(set.version) + "; in force is " + to_string(state_.meta.machine_version));
  }
  raise_version(set.version);
  return Done{};
}

void ApplyRun::raise_version(MachineVersion version) {
  state_.meta.machine_version = version;
  if (version >= rules::hash_without_texts) state_.sessions.count_texts(false);
  if (version >= seven_days_retention_since && state_.meta.revision.is_zero()) state_.meta.default_retention = DefaultRetention::seven_days;
  if (version >= rules::begins_at_one) state_.meta.revision = std::max(state_.meta.revision, Revision(1));
}

/// The window has consecutive revisions, so the history before the gap is read from disk.
void ApplyRun::close_gap(Revision end) {
  CONCLAVE_ASSERT(state_.meta.revision <= state_.meta.gap.begin && state_.meta.gap.begin < end);
  state_.meta.revision = state_.meta.gap.end = end;
  state_.window.drop_below(end);
}

std::uint64_t ApplyRun::bytes_allowed() const {
  if (quota_bytes_ == 0) return reserve_ == Reserve::none ? 0 : UINT64_MAX;
  return with_reserve(quota_bytes_, reserve_bytes_min, reserve_);
}

bool ApplyRun::has_room() const { return state_.kv.data_bytes() + KeyValue::overhead_bytes <= bytes_allowed(); }

Unexpected ApplyRun::no_room(std::string_view data, std::uint64_t bytes_before) {
  if (quota_bytes_ == 0) return fail(Errc::no_space, "the leader has no room for more");
  state_.refused_at = ShortOfRoom{bytes_before, quota_bytes_};
  return fail(Errc::no_space, std::string(data) + " " + std::to_string(state_.kv.data_bytes()) + " bytes; the quota is " +
                                  std::to_string(quota_bytes_));
}

Result<ResponseBody> ApplyRun::body(const Undecodable& undecodable) { return fail(undecodable.code); }

}  // namespace conclave::mvcc
