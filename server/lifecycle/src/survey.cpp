#include "survey.hpp"

#include <algorithm>
#include <filesystem>
#include <future>

#include "conclave/backup/file_names.hpp"
#include "conclave/base/duration_text.hpp"
#include "conclave/lifecycle_core/lifecycle.hpp"
#include "conclave/location/share_call.hpp"
#include "conclave/location/succession.hpp"
#include "conclave/restore/etcd_source.hpp"
#include "conclave/restore/location_source.hpp"
#include "conclave/restore/sources.hpp"
#include "conclave/restore/stored_copies.hpp"
#include "data_directory.hpp"
#include "other_members.hpp"

namespace conclave::lifecycle {
namespace {

/// Why the newest timeline at the location may not be the cluster's last; empty: nothing there says so.
Result<std::string> later_writes_beside(const StateCopy& newest, const location::Timelines& timelines, const uploader::Plan& plan) {
  if (!timelines.conflict.empty()) return timelines.conflict;
  // To go on with the timeline before it would undo the restore.
  if (const StateCopy& last = timelines.all.back().copy; last.place != newest.place && !last.history.is_recovered())
    return "a restored cluster has continued the backup in " + last.place + ", but has no snapshot there";
  const auto store = location::open_location(newest.place, plan.endpoint);
  const auto marks = store ? (*store)->list_files(location::restored_prefix) : fail(store.error());
  if (!marks) return fail(marks.error());
  if (!marks->empty()) return newest.place + " was restored before, and lacks the writes of that cluster";
  return restore::discontinuation_of(**store);
}

void list_stored_copies(const Options& options, const OwnView& view, doctor::Survey& survey) {
  const uploader::Plan plan = backup_of(options, view.membership);
  const std::string& restore_from = options.restore_from;
  const auto key = key_of(plan);
  std::string damage;
  if (!plan.to.empty()) {
    const auto timelines = key ? location::timelines_at(plan.to, plan.endpoint) : fail(key.error());
    auto copies = timelines ? restore::copies_of(*timelines, plan.endpoint, key->get(), &damage) : fail(timelines.error());
    if (copies) survey.stored = std::move(*copies);
    const auto problem = !copies                 ? fail(copies.error())
                         : survey.stored.empty() ? Result<std::string>(plan.to + " holds no backup; check that it is mounted")
                                                 : later_writes_beside(survey.stored.back(), *timelines, plan);
    survey.backup_problem = problem ? *problem : problem.error().context;
    if (problem && !problem->empty() && !survey.stored.empty()) {
      const auto store = location::open_location(survey.stored.back().place, plan.endpoint);
      const auto next = store ? restore::next_location_of(**store) : fail(store.error());
      if (next && *next) survey.backup_moved_to = **next;
    }
    if (!copies)
      survey.backup_problem = view.self.name + " cannot read the backup" +
                              (plan.key_file.empty() ? "" : " with its key file " + plan.key_file) + ": " + survey.backup_problem;
    if (survey.backup_problem.empty()) survey.backup_problem = damage;
    survey.backup_is_forked = copies && timelines->can_reclaim;
  }
  // --restore-from may stay set long after its source is gone.
  std::error_code ignored;
  if (!restore_from.empty() && restore_from != plan.to && check_responds(restore_from) && !restore::is_etcd_source(restore_from)) {
    const auto copies =
        std::filesystem::is_regular_file(restore_from, ignored)
            ? restore::copy_in_snapshot(restore_from).transform([](StateCopy copy) { return std::vector{std::move(copy)}; })
        : key ? restore::copies_in_backup(restore_from, plan.endpoint, key->get())
              : fail(key.error());
    for (const StateCopy& copy : copies.value_or(std::vector<StateCopy>()))
      if (std::ranges::count(survey.stored, copy) == 0) survey.stored.insert(survey.stored.begin(), copy);
  }
}

/// `read` gives a Result, and ends soon after the flag that it gets is set.
template <class Read>
auto read_within(Duration timeout, const std::string& location, Read read) -> decltype(read(nullptr)) {
  std::atomic<bool> over = false;
  auto reading = std::async(std::launch::async, read, &over);
  over = reading.wait_for(timeout) != std::future_status::ready;
  auto result = reading.get();
  if (!result && over) return fail(Errc::timeout, "no response from " + location + " within " + duration_text(timeout));
  return result;
}

}  // namespace

Result<void> check_responds(const std::string& location) {
  if (location.empty() || location.find("://") != std::string::npos) return {};
  return location::call_share({location}, [location](location::ShareProgress&) {
    std::error_code ignored;
    static_cast<void>(std::filesystem::space(location, ignored));  // no cache answers this
    return Result<void>();
  });
}

action::FindSuccessors::Outcome find_successors(const uploader::Plan& plan, TimelineId own) {
  if (plan.to.empty()) return std::vector<StateCopy>();
  return read_within(seconds(2), plan.to, [&](const std::atomic<bool>* over) {
    auto copies = location::announced_successors(plan.to, plan.endpoint, over);
    if (!copies || own.is_zero()) return copies;
    // The successors count also if the member's own backup cannot be read in time. The uploader reports its faults.
    const auto place = location::place_of(own, plan.to, plan.endpoint, over);
    const auto key = key_of(plan);
    if (const auto copy = place && key ? restore::copy_at(*place, plan.endpoint, key->get(), over) : fail(Errc::io_error))
      copies->push_back(*copy);
    return copies;
  });
}

Result<bool> holds_backup(const std::string& location, const std::string& endpoint) {
  if (location.empty()) return false;
  return read_within(seconds(1), location, [&](const std::atomic<bool>* over) -> Result<bool> {
    const auto store = location::open_location(location, endpoint, over);
    if (!store) return fail(store.error());
    for (const std::string_view prefix : {backup::snapshot_prefix, location::successor_prefix}) {
      const auto files = (*store)->list_files(prefix);
      if (!files || !files->empty()) return files.transform([](const auto&) { return true; });
    }
    return false;
  });
}

uploader::Plan backup_of(const Options& options, const raft::Membership& membership) {
  uploader::Plan plan =
      uploader::plan_with(membership.settings, {options.backup_to, options.backup_endpoint, options.backup_key_file});
  if (plan.to.empty()) plan.to = membership.timeline.backup_place;
  return plan;
}

Result<std::unique_ptr<backup::Key>> key_of(const uploader::Plan& plan) {
  return plan.key_file.empty() ? std::unique_ptr<backup::Key>() : backup::read_key_file(plan.key_file);
}

Result<restore::RestoredState> read_copy(const Options& options, const uploader::Plan& plan, const StateCopy& copy,
                                         const backup::Key* key, LogSink& log) {
  if (copy.kind == StateCopy::Kind::snapshot) return restore::state_of_snapshot(copy.place, key);
  if (copy.kind == StateCopy::Kind::set_aside) {
    auto survivor = read_closed_directory(options, set_aside_path(options), log);
    return survivor ? Result<restore::RestoredState>(std::move(survivor->state)) : fail(survivor.error());
  }
  const auto store = location::open_location(copy.place, plan.endpoint);
  return store ? restore::state_at_location(**store, {}, {.key = key, .salvage = true}) : fail(store.error());
}

Result<doctor::StoredContent> Surveyor::content_of(const uploader::Plan& plan, const StateCopy& listed) {
  const std::scoped_lock lock(mutex_);
  if (last_read_ && last_read_->first == listed) return last_read_->second;
  const auto key = key_of(plan);
  const auto state = key ? read_copy(options_, plan, listed, key->get(), log_) : fail(key.error());
  const auto administrators = state ? administrators_in(*state) : fail(state.error());
  if (!administrators) return fail(administrators.error());
  const doctor::StoredContent content{restore::with_position_of(*state, listed), state->members, *administrators, state->damage};
  if (content.damage.empty()) last_read_ = {listed, content};  // else somebody may still mend it
  return content;
}

Result<Findings> Surveyor::run(const OwnView& view, std::optional<HistoryId> keep) {
  doctor::Survey listing{.answers = {}, .keep = keep};
  // The members come last, so that the least time passes between their answers and what is done about them.
  list_stored_copies(options_, view, listing);
  using doctor::SurveyPlan;
  SurveyPlan plan = plan_survey(config_of(options_), view, std::move(listing));
  for (;;) {
    SurveyPlan::Step step = plan.next();
    if (auto* findings = std::get_if<Findings>(&step)) return std::move(*findings);
    if (const auto* read = std::get_if<SurveyPlan::Read>(&step)) {
      plan.read(content_of(backup_of(options_, view.membership), read->copy));
      continue;
    }
    const auto answers = probe(options_, view.self, {std::get<SurveyPlan::Probe>(step).peers});
    if (!answers) return fail(answers.error());
    plan.probed(*answers);
  }
}

}  // namespace conclave::lifecycle
