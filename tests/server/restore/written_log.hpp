#pragma once

#include <map>
#include <string>
#include <vector>

#include "conclave/base/arena.hpp"
#include "conclave/base/prng.hpp"
#include "conclave/codec/batch_codec.hpp"
#include "conclave/mvcc/machine.hpp"
#include "conclave/restore/state_rows.hpp"

namespace conclave::restore_test {

inline constexpr ClusterId cluster{7};

using Keys = std::map<std::string, std::string>;
[[nodiscard]] Keys keys_of(const restore::RestoredState& state);
void check_mentions(const std::string& text, const std::vector<std::string>& parts);

/// A log of puts, and what they come to.
class WrittenLog {
 public:
  /// Logs of different seeds come from different data directories.
  explicit WrittenLog(std::uint64_t seed, std::uint64_t entries = 0) : chance_(seed), incarnation_(seed) { write(entries); }

  /// Entry N has the stamp N seconds.
  void write(std::uint64_t entries);
  void begin_term();
  void change_membership(const raft::Membership& membership);
  [[nodiscard]] Incarnation incarnation() const { return incarnation_; }
  [[nodiscard]] const raft::ClusterSettings& settings() const { return settings_; }
  [[nodiscard]] const std::vector<raft::EntryPtr>& entries() const { return entries_; }
  /// A snapshot as members send it.
  struct Copy {
    std::string bytes;
    Revision revision;
  };
  [[nodiscard]] Copy copy(Index index);

  std::map<Revision, Keys> at;  ///< what there is at each revision

 private:
  void write_one();
  mvcc::ApplyResult append(raft::EntryBody body);
  mvcc::ApplyResult apply(const raft::Entry& entry, mvcc::Machine& machine);

  Prng chance_;
  Incarnation incarnation_;
  Term term_{1};
  raft::ClusterSettings settings_;
  codec::BatchCodec batches_;
  Arena arena_;
  mvcc::Machine live_;
  std::vector<raft::EntryPtr> entries_;
};

}  // namespace conclave::restore_test
