#pragma once

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "conclave/mvcc/state_row.hpp"
#include "state_hash.hpp"

namespace conclave::mvcc {

/// What sessions remember: the outcomes of their requests, and which opening made which session. The session's lease and its first
/// outstanding sequence stand in LeaseTable.
class SessionTable {
 public:
  /// The session must not be there.
  void open(LeaseId id, std::uint64_t nonce);
  /// Forgets the session; returns the sequences whose outcomes went with it, ascending.
  std::vector<RequestSeq> close(LeaseId id, std::uint64_t nonce);
  /// The sessions opened with this nonce that are still there, by descending id.
  [[nodiscard]] std::vector<LeaseId> opened_with(std::uint64_t nonce) const;

  /// Null: no outcome is remembered.
  [[nodiscard]] ResponsePtr outcome(LeaseId id, RequestSeq sequence) const;
  /// The session must be there. An outcome of the same sequence is replaced.
  void remember(LeaseId id, RequestSeq sequence, ResponsePtr outcome);
  /// Forgets the outcomes below `first`; returns their sequences, ascending.
  std::vector<RequestSeq> forget_below(LeaseId id, RequestSeq first);

  /// What the outcomes of a session take that give back something read (outcome.hpp). The session must be there.
  [[nodiscard]] std::size_t read_bytes(LeaseId id) const;

  /// Whether the texts of refusals count in the digest, as they do until told otherwise. Costs a look at every outcome if that
  /// changes.
  void count_texts(bool counted);

  [[nodiscard]] bool contains(LeaseId id) const { return sessions_.contains(id); }
  [[nodiscard]] std::size_t size() const { return sessions_.size(); }
  [[nodiscard]] std::uint64_t digest() const { return digest_; }
  /// Every outcome, by session and sequence.
  void each(const std::function<void(const OutcomeRow&)>& visit) const;

  /// O(n). Aborts where the digest differs from a recount.
  void check_invariants() const;

 private:
  struct Session {
    absl::btree_map<RequestSeq, ResponsePtr> outcomes;
    std::size_t read_bytes = 0;
  };
  [[nodiscard]] Session& existing(LeaseId id);
  [[nodiscard]] std::uint64_t digest_of_outcomes() const;
  void forget(LeaseId id, Session& session, RequestSeq sequence, const Response& outcome);

  absl::btree_map<LeaseId, Session> sessions_;
  absl::btree_set<std::pair<std::uint64_t, LeaseId>> by_nonce_;
  Texts texts_ = Texts::count;
  std::uint64_t digest_ = 0;  // sum over the outcomes
};

}  // namespace conclave::mvcc
