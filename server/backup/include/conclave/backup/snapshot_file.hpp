#pragma once

#include <cstdint>
#include <memory>

#include "conclave/backup/sealed.hpp"
#include "conclave/base/ids.hpp"

namespace conclave::backup {

/// What a copy of the whole state holds.
struct CopyTotals {
  Revision revision;
  Revision compacted;  ///< the oldest one in its history
  Index index;         ///< of the last log entry in it
  Term term;
  std::uint64_t keys = 0;
  std::uint64_t data_bytes = 0;  ///< of their keys and values
  std::uint64_t leases = 0;      ///< without sessions
  std::uint64_t sessions = 0;
};
[[nodiscard]] Labels labels_of(const CopyTotals& totals);
[[nodiscard]] CopyTotals totals_in(const Labels& labels);

/// Reads the data of a copy, which is a snapshot as members send it to each other, checks every row and counts.
class CopyCheck {
 public:
  CopyCheck();
  ~CopyCheck();
  CopyCheck(CopyCheck&&) noexcept;
  CopyCheck& operator=(CopyCheck&&) noexcept;

  [[nodiscard]] Result<void> feed(ByteView data);
  /// After the last of it.
  [[nodiscard]] Result<CopyTotals> finish() const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace conclave::backup
