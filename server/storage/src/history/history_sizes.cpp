#include "history_sizes.hpp"

#include <algorithm>
#include <map>

#include "history_reader.hpp"

namespace conclave::storage {

Result<engine::HistoryMeasured> measure_history(StateWriter& writer, const RevisionTimes& times, std::int64_t now_millis) {
  constexpr std::uint64_t spans_max = 1024;
  const mvcc::MetaRow& state = writer.handed();
  const Revision first_skipped = std::max(state.gap.begin, state.compacted);
  const std::uint64_t skipped = state.gap.contains(first_skipped) ? state.gap.end.minus(first_skipped) : 0;
  const std::uint64_t width = 1 + (state.revision.minus(state.compacted) - skipped) / spans_max;
  std::map<std::uint64_t, engine::HistoryMeasured::Span> spans;
  const auto add = [&](Revision revision, std::uint64_t bytes) {
    if (revision < state.compacted) return;
    auto& span = spans[revision.value() / width];
    span.last = std::max(span.last, revision);
    span.bytes += bytes;
  };
  if (auto scanned = writer.table().scan_sizes(state.compacted, add); !scanned) return fail(scanned.error());
  for (const mvcc::HistoryRow& row : writer.recent_history()) add(row.last, size_of(row));
  engine::HistoryMeasured measured{state.applied, {}};
  for (auto& [number, span] : spans) {
    span.age = milliseconds(std::max<std::int64_t>(0, now_millis - times.reached_by(span.last).value_or(now_millis)));
    measured.spans.push_back(span);
  }
  return measured;
}

}  // namespace conclave::storage
