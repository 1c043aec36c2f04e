#include "conclave/backup/rollback.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <csignal>
#include <utility>

namespace conclave::rollback {
namespace {

/// The largest request that a member takes by default. One with a lower limit answers too_large, and the batches shrink.
constexpr std::size_t batch_bytes_max = 1536 * 1024;

std::atomic<bool> signal_arrived = false;  // global, because a signal handler can reach nothing else

/// Turns the first SIGINT or SIGTERM into a flag. A second one ends the process as usual.
class SignalTrap {
 public:
  SignalTrap() {
    signal_arrived = false;
    struct ::sigaction trap{};
    trap.sa_handler = [](int) { signal_arrived = true; };
    trap.sa_flags = static_cast<int>(SA_RESETHAND | SA_RESTART);
    for (std::size_t i = 0; i < signals.size(); ++i) {
      ::sigaction(signals[i], nullptr, &before_[i]);
      if (before_[i].sa_handler != SIG_IGN) ::sigaction(signals[i], &trap, nullptr);
    }
  }
  ~SignalTrap() {
    for (std::size_t i = 0; i < signals.size(); ++i) ::sigaction(signals[i], &before_[i], nullptr);
  }
  SignalTrap(const SignalTrap&) = delete;
  SignalTrap& operator=(const SignalTrap&) = delete;

 private:
  static constexpr std::array<int, 2> signals = {SIGINT, SIGTERM};
  std::array<struct ::sigaction, 2> before_{};
};

/// The key travels twice, in the guard and in the operation.
std::size_t bytes_of(const Change& change) { return 2 * change.key.size() + (change.value ? change.value->size() : 0); }

/// How many of the first changes go into one transaction; at least one.
std::size_t batch_size(std::span<const Change> rest, std::size_t keys_max, std::size_t bytes_max) {
  std::size_t count = 1;
  std::size_t bytes = bytes_of(rest.front());
  while (count < std::min(rest.size(), keys_max) && (bytes += bytes_of(rest[count])) <= bytes_max) ++count;
  return count;
}

Txn transaction_of(std::span<const Change> batch) {
  Txn txn;
  for (const Change& change : batch) {
    txn.when(change.expected.is_zero() ? Compare::missing(change.key) : Compare::mod_revision_is(change.key, change.expected));
    if (change.value)
      txn.then(PutOp{.key = change.key, .value = *change.value, .lease = change.lease});
    else
      txn.then(DeleteOp{Keys::one(change.key)});
  }
  return txn;
}

/// Errors beside the client's: fenced, if a guard did not hold.
Result<Header> commit(Client& client, std::span<const Change> batch, const Options& options) {
  const auto reply = client.submit(Write{transaction_of(batch)}, options.timeout).get();
  if (!reply) return fail(reply.error());
  const auto* result = std::get_if<TxnResult>(&reply->body);
  const auto* earlier = std::get_if<AppliedEarlier>(&reply->body);  // the answer to a retry after a broken connection
  if (result == nullptr && earlier == nullptr) return fail(Errc::internal, "unexpected response to a transaction");
  if (result != nullptr ? result->succeeded : earlier->succeeded) return reply->header;
  if (batch.size() == 1) return fail(Errc::fenced, "'" + batch.front().key + "' was modified concurrently");
  return fail(Errc::fenced,
              "one of the keys from '" + batch.front().key + "' to '" + batch.back().key + "' was modified concurrently");
}

class BatchWriter {
 public:
  BatchWriter(Client& client, std::span<const Change> changes, const Options& options)
      : client_(client), options_(options), rest_(changes) {
    outcome_.planned = changes.size();
  }

  Outcome run() {
    const SignalTrap trap;
    while (!rest_.empty() && !outcome_.error) {
      if (signal_arrived)
        outcome_.error = Error{Errc::cancelled, "interrupted by a signal"};
      else
        write(rest_.first(batch_size(rest_, keys_max_, bytes_max_)));
    }
    return std::move(outcome_);
  }

 private:
  void write(std::span<const Change> batch) {
    if (batch.size() < rest_.size() && !std::exchange(split_, true) && options_.on_split) options_.on_split();
    const auto header = commit(client_, batch, options_);
    if (header) return on_committed(batch, *header);
    const bool skips = header.error().code == Errc::fenced && options_.skip_changed;
    if (header.error().code == Errc::too_large && batch.size() > 1) {
      std::size_t bytes = 0;
      for (const Change& change : batch) bytes += bytes_of(change);
      bytes_max_ = bytes / 2;
    } else if (skips && batch.size() > 1) {
      keys_max_ = batch.size() / 2;  // bisect to find the changed key
    } else if (skips) {
      ++outcome_.skipped;
      if (options_.on_skipped) options_.on_skipped(batch.front());
      rest_ = rest_.subspan(1);
    } else {
      outcome_.error = header.error();
    }
  }

  void on_committed(std::span<const Change> batch, const Header& header) {
    if (outcome_.transactions++ == 0) outcome_.first = header.revision;
    outcome_.last = header;
    outcome_.committed += batch.size();
    if (options_.on_committed) options_.on_committed(batch);
    rest_ = rest_.subspan(batch.size());
    keys_max_ = std::min(2 * keys_max_, transaction_keys_max);
  }

  Client& client_;
  const Options& options_;
  std::span<const Change> rest_;
  std::size_t keys_max_ = transaction_keys_max;
  std::size_t bytes_max_ = batch_bytes_max;
  bool split_ = false;
  Outcome outcome_;
};

/// One version or none for each key. too_large: the request or its response exceeds a limit.
Result<std::vector<RangeResult>> read_batch(Client& client, std::span<const std::string_view> keys, const CallOptions& call) {
  Txn txn;
  for (const std::string_view key : keys) txn.then(RangeOp{.keys = Keys::one(std::string(key))});
  auto answer = answer_as<TxnResult>(client.submit(Read{std::move(txn)}, call.timeout).get());
  if (!answer) return fail(answer.error());
  std::vector<RangeResult> rows;
  for (OpResult& result : answer->results)
    if (auto* range = std::get_if<RangeResult>(&result.body)) rows.push_back(std::move(*range));
  if (rows.size() != keys.size()) return fail(Errc::internal, "unexpected response to a read");
  if (std::ranges::any_of(rows, [](const RangeResult& row) { return row.kvs.size() < row.count; }))
    return fail(Errc::too_large, "the values do not fit one response");
  return rows;
}

std::string counted(std::size_t count, const std::string& noun) {
  return std::to_string(count) + " " + noun + (count == 1 ? "" : "s");
}

}  // namespace

Outcome apply(Client& client, std::vector<Change> changes, const Options& options) {
  // Across transactions deletions go first, so that the keys that come back find room under a quota.
  if (!changes.empty() && batch_size(changes, transaction_keys_max, batch_bytes_max) < changes.size())
    std::ranges::stable_partition(changes, [](const Change& change) { return !change.value; });
  return BatchWriter(client, changes, options).run();
}

std::string describe_writes(const Outcome& outcome) {
  const std::string last = to_string(outcome.last.revision);
  return counted(outcome.committed, "key") + " in " + counted(outcome.transactions, "transaction") +
         (outcome.transactions == 1 ? ", revision " + last : ", revisions " + to_string(outcome.first) + ".." + last);
}

std::string explain_failure(const Outcome& outcome) {
  const Error& error = outcome.error.value();
  const bool is_own = error.code == Errc::fenced || error.code == Errc::cancelled;
  const bool is_unknown = error.certainty() == Certainty::unknown;
  std::string text = is_own ? error.context : error.message();
  if (outcome.committed == 0 && !is_unknown) return text + "; nothing was done (definite)";
  if (outcome.committed > 0) text += "; only part of the work is done: " + describe_writes(outcome);
  text += "; " + std::to_string(outcome.planned - outcome.committed) + " of " + counted(outcome.planned, "key") + " left";
  if (is_unknown) text += ", of which one more transaction may have been written (unknown)";
  return text + "; run the same command again to finish";
}

Result<void> read_keys(Client& client, std::span<const std::string_view> keys, const CallOptions& call,
                       const std::function<void(std::size_t, const KeyValue*)>& on_key) {
  std::size_t keys_max = transaction_keys_max;
  for (std::size_t done = 0; done < keys.size();) {
    const auto batch = keys.subspan(done, std::min(keys_max, keys.size() - done));
    const auto rows = read_batch(client, batch, call);
    if (!rows && rows.error().code == Errc::too_large && batch.size() > 1) {
      keys_max = batch.size() / 2;
      continue;
    }
    if (!rows) return fail(rows.error());
    for (const RangeResult& row : *rows) on_key(done++, row.kvs.empty() ? nullptr : &row.kvs.front());
    keys_max = std::min(keys_max + 1 + keys_max / 4, transaction_keys_max);
  }
  return {};
}

}  // namespace conclave::rollback
