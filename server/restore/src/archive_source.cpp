#include "conclave/restore/archive_source.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "archive_reader.hpp"
#include "conclave/backup/times.hpp"
#include "replay.hpp"

namespace conclave::restore {
namespace {

std::string moment_text(std::int64_t millis) { return backup::text_of_time(backup::TimeOfDay(milliseconds(millis))); }

/// The newest copy that holds nothing beyond the wanted moment.
Result<backup::CopyPartName> choose_copy(const ArchiveReader& reader, const Until& until) {
  const std::string& place = reader.archive().place();
  if (!reader.files().has_data())
    return fail(Errc::invalid_argument, place + ": no backup found; check the path or the bucket's prefix");
  const auto copies = reader.files().copies();
  if (copies.empty())
    return fail(Errc::invalid_argument, place + ": the backup has no complete snapshot, and the log alone cannot be restored");
  for (auto copy = copies.rbegin(); copy != copies.rend(); ++copy) {
    if ((!until.revision || copy->end->revision <= *until.revision) && (!until.millis || copy->end->made <= *until.millis))
      return *copy;
  }
  return fail(Errc::invalid_argument, place + ": no snapshot is old enough; the oldest has revision " +
                                          to_string(copies.front().end->revision) + ", from " +
                                          moment_text(copies.front().end->made));
}

/// Says what is possible without a copy that is damaged, by trying it.
Unexpected without_copy(const ArchiveReader& reader, const Until& until, Index index, const Error& why) {
  Reading reading = reader.reading();
  reading.skip.push_back(backup::prefix_of_copy(index));
  const auto rest = state_of_archive(reader.archive(), until, reading);
  const std::string flag = "; with --skip " + reading.skip.back() + " ";
  if (rest) return fail(why.code, why.context + flag + "revision " + to_string(rest->meta.revision) + " can be restored");
  return fail(why.code, why.context + flag + "the restore also fails: " + rest.error().context);
}

/// The log ended before the wanted moment: either the backup ends there, or it goes on after a gap.
Result<void> explain_early_end(const ArchiveReader& reader, const Until& until, RestoredState& state) {
  const backup::ArchiveFiles& files = reader.files();
  std::optional<backup::CopyPartName::End> resumes;
  for (const backup::CopyPartName& copy : files.copies())
    if (!resumes && copy.index > state.meta.applied) resumes = copy.end;
  const bool gap = resumes || (!files.segments.empty() && files.segments.back().first > state.meta.applied);
  const std::string next =
      resumes ? "; it resumes at revision " + to_string(resumes->revision) + ", from " + moment_text(resumes->made) : "";
  if (until.revision && state.meta.revision < *until.revision) {
    return fail(Errc::invalid_argument, reader.archive().place() + (gap ? " has a gap after revision " : " ends at revision ") +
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

}  // namespace

Result<std::string> discontinuation_of(archive::Archive& archive) {
  constexpr std::size_t place_bytes_max = 1024;
  const auto mark = archive.get(std::string(backup::discontinued_name));
  if (!mark) return mark.error().code == Errc::key_not_found ? Result<std::string>() : fail(mark.error());
  std::string next = mark->substr(0, place_bytes_max);
  std::erase_if(next, [](unsigned char byte) { return byte < 0x20 || byte == 0x7f; });  // no key vouches for this file
  return archive.place() +
         " lacks the cluster's later writes: " + (next.empty() ? "its backup was turned off" : "its backup was moved to " + next);
}

Result<RestoredState> state_of_archive(archive::Archive& archive, const Until& until, const Reading& reading) {
  ArchiveReader reader(archive, reading);
  if (auto listed = reader.list(); !listed) return fail(listed.error());
  if (auto one = reader.check_one_history(); !one) return fail(one.error());
  const auto copy = choose_copy(reader, until);
  if (!copy) return fail(copy.error());
  const auto span = reader.span();
  if (!span) return fail(span.error());
  // An entry has the commands of many clients. Which of them made the revision that is wanted is known when all are applied, and
  // there is no way back: then the state is made again up to there.
  for (std::optional<Replay::StopWithin> stop;;) {
    auto replay = std::make_unique<Replay>(reader, until, stop);
    if (const auto loaded = replay->load_copy(*copy); !loaded) {
      replay.reset();  // another try needs its memory
      return loaded.error().code == Errc::corruption ? without_copy(reader, until, copy->index, loaded.error())
                                                     : fail(loaded.error());
    }
    if (auto applied = replay->apply_log(); !applied) return fail(applied.error());
    if (replay->overshot()) {
      stop = replay->overshot();
      continue;
    }
    RestoredState state = replay->take_state();
    state.span = *span;
    state.span->last_millis = std::max(span->last_millis, *state.millis);
    if (replay->reached_moment()) return state;
    const auto discontinued = discontinuation_of(archive);
    if (!discontinued) return fail(discontinued.error());
    if (!discontinued->empty()) state.warnings.push_back(*discontinued);
    if (auto explained = explain_early_end(reader, until, state); !explained) return fail(explained.error());
    return state;
  }
}

}  // namespace conclave::restore
