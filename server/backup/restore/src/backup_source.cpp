// Which timeline of a continuous backup conclave-restore reads, and where the new revisions begin.
#include <algorithm>

#include "actions.hpp"
#include "conclave/backup/times.hpp"
#include "conclave/restore/location_source.hpp"
#include "time_check.hpp"

namespace conclave::restore {
namespace {

Result<std::vector<backup::SnapshotPartName>> snapshots_at(const std::string& place, const std::string& endpoint) {
  const auto store = location::open_location(place, endpoint);
  const auto names = store ? (*store)->list() : fail(store.error());
  if (!names) return fail(names.error());
  return backup::BackupFiles(*names).snapshots();
}

/// The newest timeline that reaches back to `until`.
Result<std::string> place_for(const Until& until, const location::Timelines& timelines, const std::string& endpoint) {
  if (!timelines.conflict.empty()) return fail(Errc::wrong_cluster, timelines.conflict);
  for (auto timeline = timelines.all.rbegin(); timeline != timelines.all.rend() && (until.revision || until.millis); ++timeline) {
    const auto snapshots = snapshots_at(timeline->copy.place, endpoint);
    if (!snapshots) return fail(snapshots.error());
    if (std::ranges::any_of(*snapshots, [&](const auto& snapshot) { return until.includes(*snapshot.end); }))
      return timeline->copy.place;
  }
  return timelines.newest_place();
}

Result<RestoredState> state_at_place(const std::string& place, const Until& until, const Flags& flags, const backup::Key* key) {
  const auto store = location::open_location(place, flags.endpoint);
  if (!store) return fail(store.error());
  return state_at_location(**store, until, {key, flags.skip, flags.allow_unencrypted});
}

}  // namespace

Result<Source> read_location(const Flags& flags, const backup::Key* key, const Result<location::Timelines>& listed) {
  Until until;
  if (flags.to_revision) until.revision = Revision(*flags.to_revision);
  if (!flags.to_time.empty()) {
    const auto time = backup::parse_time(flags.to_time);
    if (!time) return fail(Errc::invalid_argument, "--to-time: " + time.error().context);
    until.millis = time->time_since_epoch().count();
  }
  if (std::ranges::count(flags.skip, location::successor_prefix) != 0)
    return state_at_place(flags.from, until, flags, key).transform([](RestoredState state) { return Source{std::move(state)}; });
  const auto timelines =
      location::location_of_place(flags.from) == flags.from ? listed : location::timelines_at(flags.from, flags.endpoint);
  const auto place = timelines ? place_for(until, *timelines, flags.endpoint) : fail(timelines.error());
  auto state = place ? state_at_place(*place, until, flags, key) : fail(place.error());
  if (!state) return fail(state.error());
  const bool is_newest = *place == timelines->newest_place();
  // The next timeline may have had that moment in files that have expired.
  if (!is_newest && until.millis && *until.millis > state->span->last_millis)
    return fail(Errc::invalid_argument, "no timeline covers " + moment_text(*until.millis) + ": " + *place + " ends at " +
                                            moment_text(state->span->last_millis) + ", and the next one has no snapshot that " +
                                            "is old enough; for that end, use --to-revision " + to_string(state->meta.revision));
  if (!is_newest || *place != flags.from)
    print_note(std::string("reading ") + (is_newest ? "the newest" : "an earlier") + " timeline, in " + *place);
  return Source{std::move(*state)};
}

Result<SetupRows> newest_setup_rows(const Flags& flags, const backup::Key* key, const Result<location::Timelines>& timelines) {
  const auto store = timelines ? location::open_location(timelines->newest_place(), flags.endpoint) : fail(timelines.error());
  if (!store) return fail(store.error());
  const auto state = state_at_location(**store, {}, {key, flags.skip, flags.allow_unencrypted, true});
  if (!state) return fail(state.error());
  auto rows = setup_rows_of(*state);
  if (rows && !rows->empty() && !state->damage.empty())
    print_note("warning: the backup is damaged after revision " + to_string(state->meta.revision) +
               "; repeat any later `conclavectl setup revoke`");
  return rows;
}

LaterTimelines later_timelines(const Result<location::Timelines>& timelines, const std::string& endpoint) {
  LaterTimelines later;
  if (!timelines) return later;
  for (const evidence::BackupTimeline& timeline : timelines->all) {
    if (timeline.copy.place != timelines->location) later.newest = timeline.copy.history.timeline;
    later.highest = std::max(later.highest, timeline.copy.history.fork().branch.first_revision);
    for (const auto& snapshot : snapshots_at(timeline.copy.place, endpoint).value_or({}))
      later.highest = std::max(later.highest, snapshot.end->revision);
  }
  return later;
}

std::optional<ClusterId> cluster_that_awaits(const Flags& flags, const backup::Key* key, const location::Timelines& timelines) {
  const std::vector<std::string> names = flags.data_dir.empty() ? flags.only : std::vector{flags.name};
  if (names.empty() || timelines.all.size() < 2 || timelines.all.back().copy.history.is_recovered()) return std::nullopt;
  const auto state = state_at_place(timelines.newest_place(), {}, flags, key);
  // A majority could serve that cluster's first state again by itself.
  if (!state || 2 * state->awaited.size() >= state->members.size()) return std::nullopt;
  const auto is_awaited = [&](const std::string& name) { return std::ranges::count(state->awaited, name) != 0; };
  return std::ranges::all_of(names, is_awaited) ? std::optional(state->cluster) : std::nullopt;
}

}  // namespace conclave::restore
