#include "conclave/restore/location_source.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "location_reader.hpp"
#include "replay.hpp"
#include "time_check.hpp"

namespace conclave::restore {
namespace {

/// The newest snapshot that holds nothing beyond the wanted moment.
Result<backup::SnapshotPartName> choose_snapshot(const LocationReader& reader, const Until& until) {
  const std::string& location = reader.store().location();
  if (!reader.files().has_data())
    return fail(Errc::invalid_argument, location + ": no backup found; check the path or the bucket's prefix");
  const auto snapshots = reader.files().snapshots();
  if (snapshots.empty())
    return fail(Errc::invalid_argument, location + ": the backup has no complete snapshot, and the log alone cannot be restored");
  for (auto snapshot = snapshots.rbegin(); snapshot != snapshots.rend(); ++snapshot) {
    if (until.includes(*snapshot->end)) return *snapshot;
  }
  return fail(Errc::invalid_argument, location + ": no snapshot is old enough; the oldest has revision " +
                                          to_string(snapshots.front().end->revision) + ", from " +
                                          moment_text(snapshots.front().end->made));
}

/// Tries the restore without a damaged snapshot, and adds the result to the error.
Result<RestoredState> without_snapshot(const LocationReader& reader, const Until& until, Index index, const Error& why) {
  Reading reading = reader.reading();
  reading.skip.push_back(backup::prefix_of_snapshot(index));
  auto rest = state_at_location(reader.store(), until, reading);
  if (rest && reading.salvage) {
    rest->damage = why.context;
    return rest;
  }
  const std::string flag = "; with --skip " + reading.skip.back() + " ";
  if (rest) return fail(why.code, why.context + flag + "revision " + to_string(rest->meta.revision) + " can be restored");
  return fail(why.code, why.context + flag + "the restore also fails: " + rest.error().context);
}

/// The log ended before the wanted moment: either the backup ends there, or it goes on after a gap.
Result<void> explain_early_end(const LocationReader& reader, const Until& until, RestoredState& state) {
  const backup::BackupFiles& files = reader.files();
  std::optional<backup::SnapshotPartName::End> resumes;
  for (const backup::SnapshotPartName& snapshot : files.snapshots())
    if (!resumes && snapshot.index > state.meta.applied) resumes = snapshot.end;
  const bool gap = resumes || (!files.segments.empty() && files.segments.back().first > state.meta.applied);
  const std::string next =
      resumes ? "; it resumes at revision " + to_string(resumes->revision) + ", from " + moment_text(resumes->made) : "";
  if (until.revision && state.meta.revision < *until.revision) {
    return fail(Errc::invalid_argument, reader.store().location() + (gap ? " has a gap after revision " : " ends at revision ") +
                                            to_string(state.meta.revision) + next);
  }
  if (!until.millis) return {};
  if (gap) {
    state.warnings.push_back(moment_text(*until.millis) + " is in a gap of the backup, so writes after " +
                             moment_text(*state.millis) + " are missing" + next);
  } else if (*until.millis > state.span->last_millis) {
    state.warnings.push_back(moment_text(*until.millis) + " is after the end of the backup, " +
                             moment_text(state.span->last_millis) +
                             "; if the cluster accepted writes in between, they are missing");
  }
  return {};
}

/// The revision before `entry` was applied, or the oldest one that the backup has.
Result<Revision> revision_before(LocationReader& reader, Index entry) {
  const auto snapshots = reader.files().snapshots();
  const auto later = std::ranges::lower_bound(snapshots, entry, {}, &backup::SnapshotPartName::index);
  if (snapshots.empty()) return fail(Errc::key_not_found, reader.store().location() + ": the snapshots have vanished");
  if (later == snapshots.begin()) return later->end->revision;
  Replay replay(reader, {}, Replay::StopWithin{entry, 0});
  if (auto loaded = replay.load_snapshot(*std::prev(later)); !loaded) return fail(loaded.error());
  if (auto applied = replay.apply_log(); !applied) return fail(applied.error());
  return replay.revision();
}

/// The backup cannot show which of two clocks was right, and a wrong guess would lose good writes or bring back bad ones.
Result<void> refuse_if_ambiguous(LocationReader& reader, const TimeCheck& check) {
  if (!check.ambiguity || check.ambiguity->if_ahead == check.ambiguity->if_behind) return {};
  const std::string problem = "the time is ambiguous: " + check.ambiguity->why;
  const auto if_ahead = revision_before(reader, check.ambiguity->if_ahead);
  const auto if_behind = if_ahead ? revision_before(reader, check.ambiguity->if_behind) : if_ahead;
  if (!if_behind) return fail(if_behind.error().code, problem + "; " + if_behind.error().context);
  if (*if_ahead == *if_behind) return {};
  return fail(Errc::invalid_argument, problem + "; if the leader's clock was ahead until then, use --to-revision " +
                                          to_string(*if_ahead) + "; if it was behind from then on, use --to-revision " +
                                          to_string(*if_behind));
}

}  // namespace

Result<std::optional<std::string>> next_location_of(location::Location& store) {
  constexpr std::size_t location_bytes_max = 1024;
  const auto mark = store.get(std::string(backup::discontinued_name));
  if (!mark) return mark.error().code == Errc::key_not_found ? Result<std::optional<std::string>>() : fail(mark.error());
  std::string next = mark->substr(0, location_bytes_max);
  std::erase_if(next, [](unsigned char byte) { return byte < 0x20 || byte == 0x7f; });  // this file is not authenticated
  return next;
}

Result<std::string> discontinuation_of(location::Location& store) {
  return next_location_of(store).transform([&](const std::optional<std::string>& next) {
    if (!next) return std::string();
    return store.location() + " lacks the cluster's later writes: " +
           (next->empty() ? "its backup was turned off" : "its backup was moved to " + *next);
  });
}

Result<RestoredState> state_at_location(location::Location& store, const Until& until, const Reading& reading) {
  LocationReader reader(store, reading);
  if (auto listed = reader.list(); !listed) return fail(listed.error());
  if (auto one = reader.check_one_history(); !one) return fail(one.error());
  const auto snapshot = choose_snapshot(reader, until);
  if (!snapshot) return fail(snapshot.error());
  const auto span = reader.span();
  if (!span) return fail(span.error());
  const TimeCheck times = until.millis ? check_time(reader, *until.millis, snapshot->index) : TimeCheck();
  if (auto clear = refuse_if_ambiguous(reader, times); !clear) return fail(clear.error());
  // An entry has the commands of many clients. Which of them made the revision that is wanted is known when all are applied, and
  // there is no way back: then the state is made again up to there.
  for (std::optional<Replay::StopWithin> stop;;) {
    auto replay = std::make_unique<Replay>(reader, until, stop);
    if (const auto loaded = replay->load_snapshot(*snapshot); !loaded) {
      replay.reset();  // another try needs its memory
      return loaded.error().code == Errc::corruption ? without_snapshot(reader, until, snapshot->index, loaded.error())
                                                     : fail(loaded.error());
    }
    const auto applied = replay->apply_log();
    if (!applied && !(reading.salvage && applied.error().code == Errc::corruption)) return fail(applied.error());
    if (replay->overshot()) {
      stop = replay->overshot();
      continue;
    }
    if (times.future_millis && replay->reached_moment()) {
      return fail(Errc::invalid_argument, "the time is ambiguous: the write after revision " + to_string(replay->revision()) +
                                              " is dated " + moment_text(*times.future_millis) +
                                              ", which is in the future; check the clocks of the leader and of this machine, and "
                                              "use --to-revision");
    }
    RestoredState state = replay->take_state();
    state.warnings.insert(state.warnings.end(), times.warnings.begin(), times.warnings.end());
    if (!applied) state.damage = applied.error().context;
    state.span = *span;
    state.span->last_millis = std::max(span->last_millis, *state.millis);
    if (replay->reached_moment()) return state;
    const auto discontinued = discontinuation_of(store);
    if (!discontinued) return fail(discontinued.error());
    if (!discontinued->empty()) state.warnings.push_back(*discontinued);
    if (auto explained = explain_early_end(reader, until, state); !explained) return fail(explained.error());
    return state;
  }
}

}  // namespace conclave::restore
