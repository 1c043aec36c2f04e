#include "disk_room.hpp"

#include <algorithm>

namespace conclave::storage {
namespace {

/// What fast writers add before the refusal reaches them must fit, however small the volume is.
constexpr std::uint64_t low_mark_min = std::uint64_t{64} << 20;

std::uint64_t bytes_above(std::uint64_t bytes, std::uint64_t mark) { return bytes - std::min(bytes, mark); }

}  // namespace

DiskRoom divide_disk(const DiskFacts& facts, const DiskRoom& before) {
  const std::uint64_t low_mark = std::min(facts.low_mark, std::max({facts.capacity / 4, 2 * facts.full_mark, low_mark_min}));
  const std::uint64_t unclaimed = bytes_above(facts.free, facts.owed);
  DiskRoom room;
  room.full = facts.free < facts.full_mark + (before.full ? facts.full_mark / 8 : 0);
  room.low = room.full || unclaimed < low_mark + (before.low ? low_mark / 8 : 0);
  // The log must still be able to take the compaction that frees space.
  room.for_state = bytes_above(facts.free, facts.full_mark + bytes_above(low_mark, facts.full_mark) / 3);
  const std::uint64_t usable = facts.free + (room.full ? facts.reserve : 0);
  room.for_reclaim = bytes_above(usable, facts.full_mark / 2);
  // The rest is for checkpoints, which stop the process if they cannot write.
  room.exhausted = room.full && usable < facts.next_segment + facts.full_mark / 8;
  // A small checkpoint is always worth its space, because the log is cut after it.
  const std::uint64_t with_reserve = facts.free + facts.reserve;
  room.for_accepted = std::max(bytes_above(with_reserve, std::max(facts.full_mark / 4, facts.next_segment)),
                               std::min(with_reserve / 2, small_checkpoint_bytes));
  room.for_log = bytes_above(unclaimed + facts.log, low_mark) / 4;
  room.for_purge = room.low ? 0 : bytes_above(unclaimed, low_mark) / 2;
  return room;
}

}  // namespace conclave::storage
