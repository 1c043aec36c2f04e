#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "conclave/base/ids.hpp"
#include "conclave/base/time.hpp"
#include "conclave/mvcc/access.hpp"
#include "conclave/mvcc/key_value.hpp"
#include "conclave/mvcc/response.hpp"

/// The state machine's durable form: rows. The same rows are a delta (what one batch changed), a checkpoint on disk, and a
/// snapshot. Everything apply depends on is in some row. server/codec turns rows into bytes; server/storage sees only those.
namespace conclave::mvcc {

struct KeyRow {
  KeyValuePtr kv;
};
struct LeaseRow {
  LeaseId id;
  milliseconds ttl{};
  ClusterTime deadline{};  ///< dead from the first entry stamped at or past this
  std::string owner;
  std::string note;
  bool session = false;
  std::uint64_t nonce = 0;       ///< sessions: of the opening
  RequestSeq first_outstanding;  ///< sessions
  std::string user{};            ///< who was granted it while access control was on
  bool operator==(const LeaseRow&) const = default;
};
/// The remembered outcome of one sequence of one session.
struct OutcomeRow {
  LeaseId session;
  RequestSeq sequence;
  ResponsePtr response;
};
/// The event batches of one applied log entry, or some of them, keyed by the last revision among them.
struct HistoryRow {
  Revision last;
  std::vector<EventBatchPtr> batches;  ///< ascending, at least one
  /// Not zero: its only batch has further events of the revision that the row before ends with. Parts count from one.
  std::uint32_t part = 0;
};
/// All keys that one revision deletes. A Change for each would take more memory than small keys do.
struct KeyErase {
  std::vector<KeyValuePtr> tombstones;  ///< as in Event::kv
};
struct LeaseErase {
  LeaseId id;
};
struct OutcomeErase {
  LeaseId session;
  RequestSeq sequence;
};
/// All history rows whose last revision is below this are gone.
struct HistoryErase {
  Revision below;
};

/// How long a cluster keeps its history if the operator gives no retention. It is fixed when the store begins, so that neither an
/// upgrade nor a restore keeps deleted values for longer. The numbers are in the state hash.
enum class DefaultRetention : std::uint8_t { one_hour = 0, seven_days = 1 };
/// A store that begins under this version or a later one has DefaultRetention::seven_days.
inline constexpr MachineVersion seven_days_retention_since{7};

/// The revisions that a restored or imported cluster has skipped. The cluster that it replaces may have used them, so a client that
/// names one of them may have seen writes that are lost. All zero: there is no gap.
struct RevisionGap {
  Revision begin;  ///< the first that is skipped; a watch that starts here has seen nothing that is lost
  Revision end;    ///< the revision of the store after the gap; zero until the first leader has chosen it
  bool operator==(const RevisionGap&) const = default;

  [[nodiscard]] bool is_open() const { return !begin.is_zero() && end.is_zero(); }
  [[nodiscard]] bool contains(Revision revision) const { return begin <= revision && revision < end; }
};
inline constexpr MachineVersion revision_gap_since{8};

/// The single row of scalars.
struct MetaRow {
  Index applied;
  Term applied_term;
  ClusterTime stamp{};
  Revision revision;
  Revision compacted;  ///< the oldest readable revision; zero: all
  MachineVersion machine_version{1};
  DefaultRetention default_retention = DefaultRetention::one_hour;
  RevisionGap gap{};
  bool operator==(const MetaRow&) const = default;

  /// The first revision from `from` on at which a watch can start.
  [[nodiscard]] Revision first_watchable(Revision from) const {
    from = std::max(from, compacted);
    return from != gap.begin && gap.contains(from) ? gap.end : from;
  }
};

struct AccessErase {
  std::string name;  ///< as name_of() makes it
};

using Row = std::variant<KeyRow, LeaseRow, OutcomeRow, HistoryRow, MetaRow, AccessRow>;

/// The tables of the state, one for each kind of Row. Their numbers are on disk and in snapshots, and are never reused.
enum class Table : std::uint8_t {
  keys = 1,      ///< by the raw key
  leases = 2,    ///< by lease id, big-endian
  outcomes = 3,  ///< by session and sequence, big-endian
  history = 4,   ///< by last revision, big-endian
  meta = 5,      ///< one row with an empty key
  access = 6,    ///< by name_of()
};
/// The only list of tables, in the order of a snapshot. Code that copies or hashes the whole state iterates over it and switches on
/// the table without a default, so a new table does not compile until each of them handles it.
inline constexpr std::array tables = {Table::keys, Table::leases, Table::outcomes, Table::history, Table::meta, Table::access};
static_assert(tables.size() == std::variant_size_v<Row>);

using Change = std::variant<KeyRow, LeaseRow, OutcomeRow, HistoryRow, KeyErase, LeaseErase, OutcomeErase, HistoryErase, AccessRow,
                            AccessErase>;

/// What one applied log entry changed. `changes` are in order; a later one on the same row wins.
struct StateDelta {
  MetaRow meta;
  std::vector<Change> changes;
};

}  // namespace conclave::mvcc
