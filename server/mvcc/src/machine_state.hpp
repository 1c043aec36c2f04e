#pragma once

#include <optional>
#include <vector>

#include "access_check.hpp"
#include "access_table.hpp"
#include "conclave/mvcc/machine.hpp"
#include "history_window.hpp"
#include "kv_state.hpp"
#include "lease_table.hpp"
#include "quota_book.hpp"
#include "range_read.hpp"
#include "session_table.hpp"

namespace conclave::mvcc {

/// How things stood when the quota last refused a command.
struct ShortOfRoom {
  std::uint64_t data_bytes = 0;
  std::uint64_t quota_bytes = 0;
};

/// What a machine consists of.
struct MachineState {
  MachineConfig config;
  MetaRow meta;
  KvState kv;
  HistoryWindow window;
  LeaseTable leases;
  SessionTable sessions;
  AccessTable access;
  QuotaBook quotas;
  std::optional<ShortOfRoom> refused_at{};

  [[nodiscard]] Revision window_start() const { return window.oldest().value_or(meta.revision.next()); }
  [[nodiscard]] std::uint64_t digest() const;
};

struct Machine::Parts {
  MachineState state;
  // While rows are restored.
  bool meta_restored = false;
  bool rows_restored = false;
  std::vector<EventBatchPtr> batches_restored;
  Revision newest_in_parts;  // too large for the window
  std::vector<OutcomeRow> outcomes_restored;
};

/// The home of the user who was granted a lease; empty: nobody's, or none.
[[nodiscard]] ByteView home_of(const MachineState& state, const LeaseRow& lease);
/// Counts the leases of the quotas anew.
void count_leases(MachineState& state);

/// How the keys look at `at` (zero: now). Errors as of Machine::range.
[[nodiscard]] Result<KeyView> view_at(const MachineState& state, Revision at);
/// The same for a revision that the window reaches. Zero is the one before the first.
[[nodiscard]] KeyView view_in_memory(const MachineState& state, Revision at);
/// As Machine::read_txn.
[[nodiscard]] Result<TxnResult> run_reads(const MachineState& state, const TxnOp& txn);
/// Errc::fenced unless the guard holds at the state's stamp.
[[nodiscard]] Result<void> check_guard(const MachineState& state, const Guard& guard);

}  // namespace conclave::mvcc
