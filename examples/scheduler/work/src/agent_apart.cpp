#include <algorithm>

#include "conclave/recipes_core/place.hpp"
#include "conclave/scheduler/agent.hpp"
#include "conclave/scheduler_core/file_request.hpp"

/// What an agent does beside its assignments: it answers who asks for files, and steps aside for its next process.
namespace conclave::scheduler {

using namespace recipes::core;

namespace {

constexpr Duration telling_patience = seconds(5);

}  // namespace

/// The answer takes the place of the question and hangs on the lease of who asked, so that nothing stays if nobody reads it. A
/// question that was answered before is not there any more.
Detached Agent::answer(Self self, KeyValue asked) {
  const auto ask = file_request_from_json(asked.value);
  const std::string prefix = self->keys_.asks(self->options_.name);
  Result<OutputPiece> piece = fail(Errc::malformed, "the agent received a malformed file request");
  if (ask) piece = self->executor_.read({ask->job, ask->epoch}, ask->file, ask->from, ask->most);
  PutOp put;
  put.key = self->keys_.answer(asked.key.substr(prefix.size()));
  put.value = encode_file_response(piece);
  put.lease = asked.lease;
  Txn txn;
  txn.when(Compare::create_revision_is(asked.key, asked.create_revision));
  txn.then(std::move(put)).then(DeleteOp{conclave::Keys::one(asked.key), false});
  auto telling = execute(self->store(), Write{std::move(txn), {}}, Call{self->store().now() + telling_patience, self->stop_});
  (void)co_await std::move(telling);
}

Task<Result<bool>> Agent::step_aside_in_order(Self self, milliseconds away, Call call) {
  self->leaving_ = true;
  const SessionPtr session = self->left_ = self->session_;
  // First of all: a report that is under way while the key moves would be refused, and the run forgotten.
  self->stop();
  if (!session) co_return false;
  Store& store = self->store();
  const Instant asked = store.now();
  auto granting =
      execute<LeaseGranted>(store, Write{Write::LeaseGrant{{}, away, "agent " + self->options_.name, "steps aside"}, {}}, call);
  auto lease = co_await std::move(granting);
  if (!lease) co_return fail(std::move(lease.error()));
  const Instant until = asked + Duration(std::min(away, lease->ttl)) - Duration(self->options_.ttl) / 3;
  PutOp put;
  put.key = session->guard.key;
  put.value = to_json(self->wanted());
  put.lease = lease->id;
  // A next process on another machine does not find this work: it has to know how long to wait for its end.
  PutOp aside;
  aside.key = self->keys_.aside(self->options_.name);
  aside.lease = lease->id;
  Txn txn;
  txn.then(std::move(put)).then(std::move(aside));
  auto moving = execute(store, Write{std::move(txn), {session->guard}}, call);
  Result<Reply> moved = co_await std::move(moving);
  if (!moved) co_return fail(std::move(moved.error()));
  self->executor_.live_until(until);
  co_return true;
}

}  // namespace conclave::scheduler
