#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "conclave/mvcc/command.hpp"
#include "conclave/mvcc/key_value.hpp"

/// What a read of a revision before the window in memory needs from the history on disk.
namespace conclave::mvcc {

/// The keys in [begin, end).
struct KeyRange {
  std::string begin;
  std::optional<std::string> end;  ///< nothing: no upper bound

  [[nodiscard]] static KeyRange of(const KeySelector& keys);
  /// Points into this.
  [[nodiscard]] KeySelector selector() const;
  [[nodiscard]] bool is_past(ByteView key) const { return end && key >= *end; }
  [[nodiscard]] bool contains(ByteView key) const { return key >= begin && !is_past(key); }
};

/// Asks about the keys that changed in (at, until].
struct OverlayQuery {
  enum class Want : std::uint8_t {
    values,  ///< the version that each had at `at`
    keys,    ///< the same, but values may be left empty
    growth,  ///< only by how many keys the range grew
  };
  KeyRange keys;
  Revision at;
  Revision until;
  Want want = Want::values;
  std::size_t rows_max = 4096;      ///< at least one
  std::size_t bytes_max = 4 << 20;  ///< about; one row is given in any case
};

struct HistoryOverlay {
  std::vector<std::pair<std::string, KeyValuePtr>> rows;  ///< sorted by key; null: the key did not exist
  std::optional<std::string> cut_at{};                    ///< a limit was reached: nothing is said of this key and later ones
  std::int64_t growth = 0;
};

}  // namespace conclave::mvcc
