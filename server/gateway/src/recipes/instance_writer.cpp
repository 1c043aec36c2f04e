#include "instance_writer.hpp"

#include <utility>

#include "conclave/recipes_core/place.hpp"

namespace conclave::gateway::served {

InstanceWriter::InstanceWriter(const core::served::Attempt& attempt, std::string key, core::ServiceRecord record, bool resumes)
    : attempt_(attempt),
      key_(std::move(key)),
      marker_(core::gone_key(key_ + "/" + to_string(attempt.lease))),
      record_(std::move(record)),
      resumes_(resumes) {}

Served<bool> InstanceWriter::run() {
  constexpr int tries_max = 16;
  for (int tries = 0; tries < tries_max; ++tries) {
    Result<bool> step = co_await read();
    if (step) step = co_await may_write();
    if (step) {
      Write write{transaction(), {}};
      const Result<Reply> reply = co_await core::execute(*attempt_.store, std::move(write), attempt_.call);
      step = reply.transform([](const Reply& done) { return core::txn_succeeded(done).value_or(false); });
      if (step && !*step) continue;
    }
    co_return step;
  }
  co_return fail(Errc::not_sent, "other callers keep changing this instance");
}

Served<bool> InstanceWriter::read() {
  Txn both;
  both.then(core::row_of(key_));
  both.then(core::row_of(marker_));
  Read request{std::move(both)};
  const auto found = co_await core::execute<TxnResult>(*attempt_.store, std::move(request), attempt_.call);
  if (!found) co_return fail(found.error());
  const std::vector<KeyValue>& rows = std::get<RangeResult>(found->results.front().body).kvs;
  current_ = rows.empty() ? std::nullopt : std::optional(rows.front());
  has_marker_ = !std::get<RangeResult>(found->results.back().body).kvs.empty();
  co_return true;
}

Served<bool> InstanceWriter::may_write() {
  if (current_ && current_->lease == attempt_.lease) co_return true;
  const bool is_stopping = record_.state == core::ServiceState::draining;
  if (!has_marker_ && !resumes_ && !is_stopping) co_return true;

  bool is_taken = current_.has_value();
  if (current_) {  // the keys of an ended lease stay for a moment, but fail as guards
    Read probe{core::row_of(key_)};
    probe.guards.push_back({current_->lease, key_, current_->create_revision});
    const Result<Reply> alive = co_await core::execute(*attempt_.store, std::move(probe), attempt_.call);
    if (!alive && alive.error().code != Errc::fenced) co_return fail(alive.error());
    is_taken = alive.has_value();
  }
  // A successor may be between two leases, and would take a stopping predecessor for its own successor.
  if (!is_taken && !(is_stopping && has_marker_)) co_return true;

  // The end of the caller's own lease is the better explanation.
  Read own_lease{Read::LeaseTimeToLive{attempt_.lease}};
  const Result<Reply> lease = co_await core::execute(*attempt_.store, std::move(own_lease), attempt_.call);
  if (!lease) co_return fail(lease.error());
  co_return fail(core::request_ended, is_taken ? "replaced: another process has registered this instance id"
                                               : "replaced: this instance was replaced or deleted, so it has nothing to drain");
}

bool InstanceWriter::is_unchanged() const {
  if (!current_ || current_->lease != attempt_.lease) return false;
  core::ServiceRecord wanted = record_;
  wanted.at_millis = core::service_from_json(current_->value).value_or(wanted).at_millis;
  return core::to_json(wanted) == current_->value;
}

Txn InstanceWriter::transaction() const {
  Txn txn;
  txn.when(current_ ? Compare::mod_revision_is(key_, current_->mod_revision) : Compare::missing(key_));
  txn.then(PutOp{marker_, {}, attempt_.lease});
  // A caller that only checks its registration must not wake the watchers. The marker's put still proves that its lease lives.
  if (!resumes_ || !is_unchanged()) txn.then(PutOp{key_, core::to_json(record_), attempt_.lease});
  return txn;
}

}  // namespace conclave::gateway::served
