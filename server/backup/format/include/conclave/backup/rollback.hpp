#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/base/limits.hpp"
#include "conclave/client.hpp"

/// Puts any number of keys of a running cluster back to earlier values, for `conclavectl undo` and the partial restore.
///
/// Changes that fit one transaction are atomic. More are written in several transactions, each guarded by the revisions at which
/// its keys were read, so a concurrent write is never overwritten. No progress is stored: a caller resumes by planning again, which
/// finds only the keys that still differ.
namespace conclave::rollback {

/// Each key takes one operation and one compare.
inline constexpr std::size_t transaction_keys_max = limits::txn_ops_min;

/// The target state of one key.
struct Change {
  std::string key;
  std::optional<std::string> value;  ///< nothing: the key is deleted
  LeaseId lease{};
  Revision expected{};  ///< the key's mod revision when it was read; zero: it did not exist
};

struct Options {
  std::optional<std::chrono::milliseconds> timeout{};  ///< of each request
  bool skip_changed = false;                           ///< pass over a key whose guard fails, instead of stopping
  std::function<void()> on_split{};                    ///< called once, before the first of several transactions
  std::function<void(std::span<const Change>)> on_committed{};
  std::function<void(const Change&)> on_skipped{};
};

struct Outcome {
  std::size_t planned = 0;
  std::size_t committed = 0;  ///< keys
  std::size_t skipped = 0;
  std::size_t transactions = 0;
  Revision first{};  ///< of the first transaction
  Header last{};     ///< of the last one
  /// Why it stopped early: fenced (a key was changed), cancelled (a signal), or the client's error.
  std::optional<Error> error{};
};

/// Writes `changes`, whose keys are distinct. While it runs, SIGINT and SIGTERM stop it after the current transaction, so only one
/// thread of a process may call it at a time.
[[nodiscard]] Outcome apply(Client& client, std::vector<Change> changes, const Options& options);

/// For an outcome with an error: one line that says why it stopped, what was written, and how to finish.
[[nodiscard]] std::string explain_failure(const Outcome& outcome);
/// "100000 keys in 782 transactions, revisions 12..793"
[[nodiscard]] std::string describe_writes(const Outcome& outcome);

/// Reads the present versions of `keys` in batches, and calls `on_key` for each in order; null: the key does not exist.
[[nodiscard]] Result<void> read_keys(Client& client, std::span<const std::string_view> keys, const CallOptions& call,
                                     const std::function<void(std::size_t, const KeyValue*)>& on_key);

}  // namespace conclave::rollback
