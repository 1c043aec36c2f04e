#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "conclave/lifecycle_core/diagnosis.hpp"
#include "conclave/lifecycle_core/rejoin_plan.hpp"

/// Machines, logs and a backup as plain values. Elections and replication happen in one step among the machines that are up.
namespace conclave::sim::model {

using WriteId = std::uint64_t;
using Voters = std::map<std::string, Incarnation>;

struct Entry {
  Term term;
  WriteId write = 0;  ///< zero: none
  Revision revision;
  std::int64_t millis = 0;  ///< of the last write
  Voters voters;
  bool operator==(const Entry&) const = default;
};

/// A data directory, a snapshot, or one timeline of the backup.
struct Data {
  std::uint64_t history = 0;  ///< serves as cluster id and timeline
  std::uint64_t parent = 0;
  Revision restored_from{};
  bool recovered = false;
  bool has_manual_restore = false;  ///< in its ancestry: the operator has chosen a moment
  Incarnation incarnation{};
  std::vector<Entry> log{};
  std::size_t applied = 0;

  [[nodiscard]] std::set<WriteId> writes() const;
  [[nodiscard]] StateCopy as_copy(StateCopy::Kind kind, const std::string& holder) const;
};

struct Host {
  std::string name;
  bool up = true;
  bool leads = false;
  bool has_leader = false;
  std::optional<Data> data{};
  std::optional<Data> set_aside{};
  std::optional<Data> image{};                           ///< an earlier state of its disk
  std::optional<lifecycle::RecoveryOrder> recovering{};  ///< it has closed its data for that

  [[nodiscard]] bool runs() const { return up && data && !recovering; }
};

struct Site {
  std::vector<Host> hosts;
  std::vector<Data> backup{};  ///< oldest timeline first
  bool backup_readable = true;
  bool backup_is_spoilt = false;  ///< a cluster went on beside, or without, the newest timeline
  std::map<std::uint64_t, Term> terms{};
  std::set<WriteId> acknowledged{};
  std::uint64_t next_id = 1;
  std::int64_t millis = 1000;

  explicit Site(std::size_t size);
  /// Elects a leader for each history that has a quorum, and replicates its log.
  void elect();
  /// Appends to the leader's log alone.
  void append(Host& leader, bool is_write, std::optional<Voters> voters = {});
  void commit(Host& leader);
  void upload(const Host& leader);
  /// The first directory of a cluster of one that begins with `source`.
  [[nodiscard]] Data successor_of(const Data& source, const std::string& name, bool recovered);

  [[nodiscard]] peering::PeerAnswer answer_of(const Host& host) const;
  [[nodiscard]] lifecycle::Survey survey_by(const Host& host) const;
  [[nodiscard]] lifecycle::OwnDirectory directory_of(const Host& host) const;
  [[nodiscard]] const Data& data_of(const StateCopy& copy) const;
};

}  // namespace conclave::sim::model
