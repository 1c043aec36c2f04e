#include "leader_task.hpp"

#include <algorithm>
#include <thread>
#include <utility>

#include "conclave/backup/file_names.hpp"
#include "conclave/backup/times.hpp"
#include "conclave/base/duration_text.hpp"
#include "conclave/location/mounts.hpp"
#include "conclave/location/succession.hpp"

namespace conclave::uploader {
namespace {

constexpr Duration idle_poll = milliseconds(200);
constexpr Duration start_poll = milliseconds(20);
constexpr Duration flush_poll = milliseconds(10);
/// A former leader waits about a second for its disk. The next leader has the same entries.
constexpr int hand_over_polls_max = 100;
constexpr Duration after_failure = seconds(1);
/// A hanging check raises the alarm within the 30 s of backup-behind.
constexpr Duration unchecked_max = seconds(15);
/// Storage that damages every snapshot gets a new one ever less often, from 2 s up to 17 minutes.
constexpr Duration repair_pause = seconds(2);
constexpr int repair_doublings_max = 9;
constexpr Duration warning_lasts = std::chrono::hours(24);

}  // namespace

LeaderTask::LeaderTask(const Context& context, const Member::Now& now)
    : context_(context),
      first_(now),
      self_{context.cluster, now.timeline},
      had_all_(SteadyClock::now()),
      housekeeping_failures_(context.log, "backup cannot merge or remove files", "backup merges and removes files again") {
  status_.place = now.plan.to;
  report();  // the lag counts from here, also if the first request hangs
}

LeaderTask::~LeaderTask() { context_.snapshots.end(); }

bool LeaderTask::applies_to(const Member::Now& now) const {
  return now.leads && now.term == first_.term && now.timeline == first_.timeline && now.plan == first_.plan;
}

void LeaderTask::mark_if_discontinued(const Member::Now& now) {
  if (!log_upload_ || now.plan.to == first_.plan.to) return;
  const auto marked = target_.store->put(std::string(backup::discontinued_name), now.plan.to + "\n");
  if (!marked)
    warn("cannot mark the old backup location as discontinued, so do not restore from it by mistake: " + marked.error().context);
}

/// The members' options have moved the backup, so no leader saw both locations. One try must do, because the old one may be gone.
/// Should it be the same directory under another path, begin() removes the mark again.
void LeaderTask::mark_previous_location() {
  const std::string& previous = first_.backup_place;
  const auto without_slashes = [](const std::string& path) { return path.substr(0, path.find_last_not_of('/') + 1); };
  if (first_.first_use || previous.empty() || without_slashes(previous) == without_slashes(first_.plan.to)) return;
  const std::string& endpoint = first_.plan.endpoint;
  const bool knows_server = !previous.starts_with("s3://") || first_.plan.to.starts_with("s3://") || !endpoint.empty();
  const auto place = knows_server ? location::place_of(self_.timeline, previous, endpoint, &context_.over)
                                  : fail(Errc::invalid_argument, "no option names its server any more");
  const auto marked =
      place.and_then([&](const std::string& found) { return location::open_location(found, endpoint, &context_.over); })
          .and_then([&](const auto& old) { return old->put(std::string(backup::discontinued_name), first_.plan.to + "\n"); });
  if (!marked)
    warn("cannot mark the old backup location " + previous +
         " as discontinued, so do not restore from it by mistake: " + marked.error().context);
}

Result<void> LeaderTask::remove_discontinued_mark() {
  const auto marks = target_.store->list_files(backup::discontinued_name);
  if (!marks) return fail(marks.error());
  return marks->empty() ? Result<void>() : target_.store->remove(std::string(backup::discontinued_name));
}

void LeaderTask::warn(const std::string& text) {
  context_.log.warning("backup needs attention", {{"to", status_.place}, {"why", text}});
  const auto now = std::chrono::floor<seconds>(backup::time_now());
  status_.warning = backup::text_of_time(now) + ": " + text;
  warned_at_ = SteadyClock::now();
}

Result<void> LeaderTask::warn_if_unexpected(const Inspection& inspection) {
  if (first_.first_use) return {};
  const std::string advice = "check that " + status_.place + " is mounted and that all members see the same files there";
  if (inspection.empty) warn("the backup location was empty when this member became leader; unless the backup is new, " + advice);
  if (!inspection.end) return {};
  const auto stale = is_stale(context_.member, first_, *inspection.end);
  if (!stale) return fail(stale.error());
  if (*stale) warn("the backup lacked writes of earlier leaders; unless they could not reach it, " + advice);
  return {};
}

Unexpected LeaderTask::refuse(const Conflict& conflict) {
  conflict_ = conflict;
  context_.snapshots.end();
  auditor_.reset();
  log_upload_.reset();
  findings_ = {};
  goal_.reset();
  return fail(conflict_->error(status_.place, self_));
}

void LeaderTask::order_snapshot() {
  context_.snapshots.begin({self_, plan_, target_.key_name(), false, 0});
  awaits_snapshot_ = true;
}

Result<void> LeaderTask::begin(const Member::Now& now) {
  plan_ = first_.plan;
  const History history{self_, first_.origin};
  // The recovery may have gone on without the backup. A new one beneath the mount point would look healthy, and vanish at the
  // mount.
  if (const std::string why = history.is_recovered() ? location::why_unmounted(plan_.to) : ""; !why.empty())
    return fail(Errc::io_error, plan_.to + ": " + why);
  // An imported cluster has no parent, but it must not leave an older backup looking current either.
  if (history.has_parent() || (!history.fork().restored_from.is_zero() && !self_.timeline.is_zero())) {
    auto place = location::continue_at(plan_.to, plan_.endpoint, history, &context_.over);
    if (!place) return fail(place.error());
    status_.place = plan_.to = std::move(*place);
  }
  auto opened = open_target(plan_, &context_.over);
  if (!opened) return fail(opened.error());
  target_ = std::move(*opened);
  status_.key = target_.key_name();
  // The verdict stands while its evidence does: later this log may have grown past that backup and been cut, which hides the
  // difference.
  if (conflict_) {
    const auto still_there = target_.store->list_files(conflict_->file);
    if (!still_there) return fail(still_there.error());
    if (!still_there->empty()) return fail(conflict_->error(status_.place, self_));
    conflict_.reset();
  }
  const auto inspection = inspect_location(target_, context_.member, self_);
  if (!inspection) return fail(inspection.error());
  if (inspection->conflict) return refuse(*inspection->conflict);
  if (auto warned = warn_if_unexpected(*inspection); !warned) return warned;
  if (auto removed = remove_discontinued_mark(); !removed) return removed;
  auto auditor = Auditor::start({self_, now.adopted, plan_, first_.plan.to, target_.key, context_.tuning});
  if (!auditor) return fail(auditor.error());
  auditor_ = std::move(*auditor);
  valid_round_ = 1;
  log_upload_.emplace(self_, context_.member, target_, inspection->end, now);
  awaits_snapshot_ = inspection->needs_snapshot;
  if (!inspection->log_continues) log_upload_->restart_chain(now);
  context_.snapshots.begin({self_, plan_, target_.key_name(), !inspection->needs_snapshot, inspection->snapshot_millis});
  context_.log.info("backup", {{"to", status_.place},
                               {"continued", inspection->end ? "yes" : "no"},
                               {"encrypted", target_.key ? "with the key " + target_.key->name() : "no"}});
  return {};
}

void LeaderTask::review(const Member::Now& now) {
  if (awaits_snapshot_ && !context_.snapshots.is_missing()) {
    awaits_snapshot_ = false;
    valid_round_ = auditor_->check_now();
  }
  if (awaits_snapshot_ || findings_.round < valid_round_) return;
  if (findings_.loss != loss_) warn("older revisions can no longer be restored: " + (loss_ = findings_.loss));
  warn_of_earlier_hole();
  if (findings_.overlong_after > hurried_after_) context_.snapshots.hurry();
  hurried_after_ = findings_.overlong_after;
  if (findings_.fault.empty()) {
    if (findings_.verified) repairs_ = 0;
    // After a repair that did not help, a listing is not proof enough.
    if (repairs_ <= 1) fault_.clear();
    return;
  }
  fault_ = findings_.fault;
  if (SteadyClock::now() < next_repair_) return;
  next_repair_ = SteadyClock::now() + repair_pause * (1 << std::min(repairs_++, repair_doublings_max));
  warn("the backup could not be restored (" + fault_ +
       "), so a new snapshot is uploaded; check that the location is mounted and that nothing else changes or deletes its files");
  log_upload_->restart_chain(now);
  order_snapshot();
}

/// A change of leader must not hide a hole.
void LeaderTask::warn_of_earlier_hole() {
  if (!findings_.has_hole || !status_.warning.empty()) return;
  const backup::SnapshotPartName::End& resumes = *findings_.span_start->end;
  if (milliseconds(wall_clock() - resumes.made) >= warning_lasts) return;
  warn("the backup has a hole: some revisions before " + to_string(resumes.revision) + " cannot be restored");
}

void LeaderTask::repair_hole(Index after) {
  context_.log.warning("backup begins anew: log entries that it needs were cut", {{"to", status_.place}});
  fault_ = "it has a hole, because the log after entry " + to_string(after) + " was compacted before it was uploaded";
  warn("the backup has a hole after log entry " + to_string(after) +
       ": the revisions from there to the next snapshot cannot be restored; check why the location was unreachable or slow");
  order_snapshot();
}

Result<Duration> LeaderTask::step(const Member::Now& now) {
  const SteadyTime asked = SteadyClock::now();  // what came later is not in `now`
  if (!log_upload_) {
    if (now.applied.term != now.term) return start_poll;
    if (!std::exchange(has_tried_mark_, true)) mark_previous_location();
    if (auto begun = begin(now); !begun) return fail(begun.error());
    return Duration{};  // the inspection took time, and segments need current clock values
  }
  const auto oldest = std::exchange(findings_, auditor_->findings()).span_start;
  if (oldest && findings_.span_start && findings_.span_start->index > oldest->index)
    context_.log.info("backup no longer has older revisions", {{"first_revision", findings_.span_start->end->revision.value()}});
  if (findings_.conflict) return refuse(*findings_.conflict);
  review(now);
  // The goal stays fixed meanwhile: under steady writes a slow disk is always behind what is applied.
  if (!goal_) goal_ = Goal{now.applied, now.revision, asked};
  if (now.durable < goal_->applied.index) return flush_poll;
  return upload(*std::exchange(goal_, std::nullopt), now);
}

Result<Duration> LeaderTask::upload(const Goal& goal, const Member::Now& now) {
  Member::Now flushed = now;
  flushed.applied = goal.applied;
  const Index before = log_upload_->uploaded();
  const auto uploaded = log_upload_->upload(flushed);
  if (!uploaded) return fail(uploaded.error());
  if (*uploaded == LogUpload::Progress::gap) {
    repair_hole(before);
    return Duration{};
  }
  auditor_->expect(log_upload_->uploaded(), now.time);
  if (*uploaded == LogUpload::Progress::some) return Duration{};
  if (is_restorable()) {
    had_all_ = goal.at;
    status_.last_revision = goal.revision;
    status_.last_millis = wall_clock() - std::chrono::duration_cast<milliseconds>(SteadyClock::now() - goal.at).count();
    drained_ = goal.applied.index == now.applied.index;
  }
  const Duration interval = *uploaded == LogUpload::Progress::all ? context_.tuning.upload_every : idle_poll;
  return std::max(Duration{}, goal.at + std::min(interval, context_.tuning.upload_every) - SteadyClock::now());
}

void LeaderTask::log_markers() {
  if (findings_.round == 0 || findings_.markers == logged_markers_) return;
  logged_markers_ = findings_.markers;
  if (logged_markers_.empty()) return context_.log.info("a restore would give this backup again", {{"to", status_.place}});
  context_.log.warning("a restore would not give this backup", {{"to", status_.place}, {"why", logged_markers_}});
}

void LeaderTask::note_problems(const std::optional<Error>& failure) {
  std::optional<Error> problem = failure ? failure : findings_.error;
  const Duration unchecked = SteadyClock::now() - findings_.listed_at - context_.tuning.check_every;
  if (!problem && auditor_ && findings_.listed_at != SteadyTime() && unchecked > unchecked_max)
    problem = Error{Errc::timeout, "listing " + status_.place + " has not finished after " + duration_text(unchecked_max)};
  if (problem) {
    context_.failures.note(status_.place, *problem);
  } else if (findings_.round != 0) {
    context_.failures.recovered(status_.place);
  }
  // These two have log lines of their own.
  if (!problem) problem = context_.snapshots.error();
  if (!problem && !fault_.empty()) problem = Error{Errc::corruption, status_.place + " cannot be restored: " + fault_};
  uploads_fail_ = problem.has_value();
  log_markers();
  if (!problem && !findings_.markers.empty()) problem = Error{Errc::wrong_cluster, findings_.markers};
  status_.failing = problem.has_value();
  if (findings_.housekeeping_error) {
    housekeeping_failures_.note(status_.place, *findings_.housekeeping_error);
    if (!problem) problem = findings_.housekeeping_error;
  } else {
    housekeeping_failures_.recovered(status_.place);
  }
  if (!problem) return;
  status_.error = problem->context.empty() ? problem->message() : problem->context;
  status_.error_millis = wall_clock();
}

void LeaderTask::report() {
  if (SteadyClock::now() - warned_at_ > warning_lasts) status_.warning.clear();
  // Under steady writes there is always a file that is yet to be read, so one complete reading counts until a fault shows.
  status_.verified = is_restorable() && findings_.round >= valid_round_ && (status_.verified || findings_.verified);
  BackupStatus status = status_;
  status.has_rival = findings_.has_rival;
  status.bytes = findings_.bytes;
  status.files = findings_.files;
  status.checked_millis = findings_.checked_millis;
  if (is_restorable() && findings_.round >= valid_round_ && findings_.span_start && findings_.markers.empty()) {
    const backup::SnapshotPartName::End& start = *findings_.span_start->end;
    status.first_millis = start.made;
    status.first_revision = start.revision;
    status.last_millis = std::max(status.last_millis, start.made);
    status.last_revision = std::max(status.last_revision, start.revision);
  } else {
    status.last_millis = 0;
    status.last_revision = {};
  }
  context_.member.report(Member::Report{SteadyClock::now() - had_all_, log_upload_ ? log_upload_->uploaded() : Index(), status});
}

Duration LeaderTask::pass(const Member::Now& now) {
  drained_ = false;
  const auto wait = step(now);
  if (!wait && wait.error().code == Errc::not_leader) return start_poll;
  if (!wait && wait.error().code == Errc::shutting_down) return after_failure;
  note_problems(wait ? std::nullopt : std::optional(wait.error()));
  report();
  if (wait) return *wait;
  if (!conflict_) return after_failure;
  drained_ = true;
  // Two clusters that have withdrawn their claims together must not return together.
  return after_failure + microseconds(self_.timeline.value() % 1'000'000);
}

void LeaderTask::hand_over(const Member::Now& now) {
  if (!log_upload_ || now.plan != first_.plan || (now.leads && now.term == first_.term)) return;
  if (uploads_fail_ || auditor_->findings().conflict) return;
  auditor_.reset();
  Member::Now flushed = now;
  for (int polls = 0; flushed.durable < now.applied.index && polls < hand_over_polls_max; ++polls) {
    std::this_thread::sleep_for(flush_poll);
    const auto later = context_.member.now();
    if (!later) break;
    flushed.durable = later->durable;
  }
  flushed.applied.index = std::min(now.applied.index, flushed.durable);
  while (log_upload_->upload(flushed).value_or(LogUpload::Progress::nothing) == LogUpload::Progress::some) {
  }
}

}  // namespace conclave::uploader
