#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "conclave/backup/archive_names.hpp"
#include "conclave/backup/copy_check.hpp"
#include "target.hpp"

namespace conclave::shipper {

/// One copy of the state on its way into the archive, in files of some mebibytes.
class CopyShipment {
 public:
  /// `replace`: a copy of the same state that is already there is not trusted.
  CopyShipment(const backup::History& history, Member& member, const Target& target, bool replace)
      : history_(history), member_(member), target_(target), replace_(replace) {}

  /// Ships the next piece. False: the copy is whole. After an error of the archive the next call tries the same again.
  [[nodiscard]] Result<bool> step();
  /// The member has no more of it: only a new copy can become whole.
  [[nodiscard]] bool lost() const { return lost_; }

 private:
  [[nodiscard]] Result<void> read();
  [[nodiscard]] Result<void> make_room();
  [[nodiscard]] Result<void> check_listed();
  [[nodiscard]] Result<void> seal();
  [[nodiscard]] Result<void> put();

  backup::History history_;
  Member& member_;
  const Target& target_;
  const bool replace_;
  std::uint64_t offset_ = 0;
  std::vector<archive::FileInfo> parts_;  // uploaded
  backup::Labels labels_;
  raft::EntryId last_;
  backup::SealedWriter writer_;
  backup::CopyCheck check_;
  std::string waiting_;
  std::optional<backup::CopyPartName::End> end_;  // all of it was read
  bool done_ = false;                             // the archive has one of the same state
  bool lost_ = false;
};

}  // namespace conclave::shipper
