#include "survey.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "backup_feed.hpp"
#include "bootstrap.hpp"
#include "conclave/app/identity.hpp"
#include "conclave/archive/succession.hpp"
#include "conclave/lifecycle_core/rejoin_plan.hpp"
#include "conclave/restore/archive_source.hpp"
#include "conclave/restore/etcd_source.hpp"
#include "conclave/restore/sources.hpp"
#include "conclave/restore/stored_copies.hpp"
#include "conclave/storage/check.hpp"
#include "conclave/storage/damage.hpp"
#include "conclave/storage/replacement.hpp"
#include "settings.hpp"

namespace conclave::app {
namespace {

void note_access_row(const mvcc::Row& row, Administrators& administrators) {
  const auto& item = std::get<mvcc::AccessRow>(row).item;
  if (const auto* settings = std::get_if<mvcc::AccessSettings>(&item)) administrators.access_control = settings->enabled;
  const auto* user = std::get_if<mvcc::UserRow>(&item);
  if (user != nullptr && std::ranges::count(user->roles, mvcc::root_name) != 0)
    administrators.verifiers[user->name] = user->verifier;
}

Result<Administrators> administrators_in(const restore::RestoredState& state) {
  Administrators administrators;
  const auto read = state.rows([&](codec::Table table, ByteView key, ByteView value) {
    if (table != codec::Table::access) return Result<void>();
    return codec::decode_row(table, key, value).map([&](const mvcc::Row& row) { note_access_row(row, administrators); });
  });
  return read.map([&] { return administrators; });
}

std::filesystem::path set_aside_path(const Options& options) {
  return std::filesystem::path(options.data_dir) / storage::set_aside_name;
}

/// A summary that cannot be written or read is made again.
void write_summary(const std::filesystem::path& file, const StateCopy& copy) {
  std::ofstream out(file);
  for (const std::uint64_t number :
       {copy.cluster.value(), copy.timeline.value(), copy.parent.value(), copy.restored_from.value(), std::uint64_t{copy.recovered},
        copy.term.value(), copy.index.value(), copy.revision.value(), static_cast<std::uint64_t>(copy.millis)})
    out << number << ' ';
  out << "end\n";
}

std::optional<StateCopy> read_summary(const std::filesystem::path& file) {
  std::ifstream in(file);
  const auto next = [&] {
    std::uint64_t number = 0;
    in >> number;
    return number;
  };
  const StateCopy copy{StateCopy::Kind::set_aside,
                       {},
                       {},
                       ClusterId(next()),
                       TimelineId(next()),
                       TimelineId(next()),
                       Revision(next()),
                       next() != 0,
                       Term(next()),
                       Index(next()),
                       Revision(next()),
                       static_cast<std::int64_t>(next())};
  std::string end;
  return in >> end && end == "end" ? std::optional(copy) : std::nullopt;
}

/// Asks again while the answers name members that have not been asked.
Result<void> probe_all(const OwnView& view, Surveyor::Findings& findings) {
  const Options& options = view.options;
  lifecycle::OwnDirectory own{options.name, {}, {}, {}};
  own.members = options.standby_members;
  own.members.insert(own.members.end(), view.callers.begin(), view.callers.end());
  for (const raft::Member& member : view.membership.members) own.members.push_back({member.name, member.peer_address});
  auto& answers = findings.survey.answers;
  for (int round = 0; round < 3; ++round) {
    auto peers = lifecycle::peers_to_ask(own, known_members(options), answers);
    std::erase_if(peers, [&](const InitialMember& peer) { return std::ranges::count(findings.peers, peer) != 0; });
    if (peers.empty()) break;
    const auto probed =
        transport::probe_peers(inquiry_settings(options, view.incarnation), other_members(options, peers), probe_timeout);
    if (!probed) return fail(probed.error());
    answers.insert(answers.end(), probed->begin(), probed->end());
    findings.peers.insert(findings.peers.end(), peers.begin(), peers.end());
  }
  return {};
}

/// Why the newest timeline at the location may not be the cluster's last; empty: nothing there says so.
Result<std::string> later_writes_beside(const StateCopy& newest, const uploader::Plan& plan) {
  if (const auto place = archive::newest_location(plan.to, plan.endpoint); !place) return fail(place.error());
  const auto archive = archive::open_archive(newest.place, plan.endpoint);
  const auto marks = archive ? (*archive)->list_files(archive::restored_prefix) : fail(archive.error());
  if (!marks) return fail(marks.error());
  if (!marks->empty()) return newest.place + " was restored before, and lacks the writes of that cluster";
  return restore::discontinuation_of(**archive);
}

void list_stored_copies(const OwnView& view, lifecycle::Survey& survey) {
  const uploader::Plan plan = backup_of(view);
  const std::string& restore_from = view.options.restore_from;
  const auto key = key_of(plan);
  std::string damage;
  const auto list = [&](const std::string& location) {
    return key ? restore::copies_in_backup(location, plan.endpoint, key->get(), location == plan.to ? &damage : nullptr)
               : fail(key.error());
  };
  if (!plan.to.empty()) {
    auto copies = list(plan.to);
    if (copies) survey.stored = std::move(*copies);
    const auto problem = !copies                 ? fail(copies.error())
                         : survey.stored.empty() ? Result<std::string>(plan.to + " holds no backup; check that it is mounted")
                                                 : later_writes_beside(survey.stored.back(), plan);
    survey.backup_problem = problem ? *problem : problem.error().context;
    if (survey.backup_problem.empty()) survey.backup_problem = damage;
    survey.backup_is_forked = copies && !problem && problem.error().code == Errc::wrong_cluster;
  }
  // --restore-from may stay set long after its source is gone.
  std::error_code ignored;
  if (!restore_from.empty() && !restore::is_etcd_source(restore_from)) {
    const auto copies =
        std::filesystem::is_regular_file(restore_from, ignored)
            ? restore::copy_in_snapshot(restore_from).map([](StateCopy copy) { return std::vector{std::move(copy)}; })
            : list(restore_from);
    for (const StateCopy& copy : copies.value_or(std::vector<StateCopy>()))
      if (std::ranges::count(survey.stored, copy) == 0) survey.stored.insert(survey.stored.begin(), copy);
  }
  for (StateCopy& copy : survey.stored) {
    copy.holder = view.options.name;
    // A leader knows how far its backup reaches without reading it.
    if (view.status && view.status->backup && copy.timeline == view.status->timeline && copy.revision.is_zero())
      copy.revision = view.status->backup->last_revision;
  }
}

}  // namespace

std::string obstacle_of(const engine::Engine& engine) {
  if (engine.scrub().damaged != 0) return "its data is damaged; run `conclavectl scrub`";
  for (const std::string& alarm : engine.status().alarms) {
    if (alarm == "disk-full") return "its disk is full; free some space";
    if (alarm == "disk-stalled") return "a write to its disk has stalled; check the disk";
  }
  return {};
}

StateCopy copy_of(const Options& options, const engine::Engine& engine) {
  const raft::Core& core = engine.core();
  const raft::Timeline& timeline = core.membership().timeline;
  const Index last = core.status().last;
  return {.cluster = cluster_id(options),
          .timeline = engine.timeline().id,
          .parent = timeline.parent,
          .restored_from = timeline.restored_from,
          .recovered = timeline.recovered,
          .term = core.term_at(last).value_or(Term()),
          .index = last,
          .revision = engine.revision_with_log(),
          .millis = storage::last_write_millis(options.data_dir).value_or(0),
          .open = true,
          .serves = core.leader().has_value()};
}

OwnView view_of(const Options& options, Incarnation incarnation, const engine::Engine& engine) {
  const raft::Core& core = engine.core();
  OwnView view{options, incarnation,
               peering::report_to({}, core.membership(), core.is_leader() && core.membership_committed(), false),
               core.membership()};
  view.report.copies = {copy_of(options, engine)};
  view.status = engine.status();
  view.scrub = engine.scrub();
  view.report.obstacle = obstacle_of(engine);
  // Nobody is known as root during a long apply, or before the member has the cluster's users.
  view.administrators.emplace().access_control = engine.is_applying_long() || engine.timeline().id.is_zero();
  if (!engine.is_applying_long())
    engine.machine().for_each_row(mvcc::Table::access, [&](const mvcc::Row& row) { note_access_row(row, *view.administrators); });
  return view;
}

OwnView view_of(const Options& options, Incarnation incarnation, const restore::Survivor& survivor) {
  return {options,
          incarnation,
          restore::report_of(survivor),
          survivor.membership,
          {},
          administrators_in(survivor.state).value_or(Administrators{true})};
}

std::optional<StateCopy> set_aside_copy(const Options& options, LogSink& log, const std::optional<StateCopy>& known) {
  const auto directory = set_aside_path(options);
  const auto file = directory / "SUMMARY";
  std::error_code ignored;
  if (!std::filesystem::exists(directory / "IDENTITY", ignored) ||
      std::filesystem::exists(directory / storage::damaged_mark_name, ignored))
    return std::nullopt;
  if (const auto summary = read_summary(file)) return summary;
  std::optional<StateCopy> copy = known;
  if (!copy) {
    const auto survivor = read_closed_directory(options, directory, log);
    if (!survivor) return std::nullopt;
    copy = restore::copy_of(*survivor);
  }
  write_summary(file, *copy);
  copy->kind = StateCopy::Kind::set_aside;
  copy->open = copy->serves = false;
  return copy;
}

/// A container may have no other writable place than the data directory.
Result<restore::Survivor> read_closed_directory(const Options& options, const std::filesystem::path& directory, LogSink& log) {
  if (options.doctor) return restore::open_survivor(directory, log);  // it changes nothing
  const auto scratch = storage::make_scratch_directory(options.data_dir);
  if (!scratch) return fail(scratch.error());
  auto survivor = restore::open_survivor(directory, log, *scratch);
  if (auto cleaned = storage::finish_replacement(options.data_dir); !cleaned) return fail(cleaned.error());
  return survivor;
}

uploader::Plan backup_of(const OwnView& view) {
  const Options& options = view.options;
  uploader::Plan plan = plan_with(view.membership.settings, {options.backup_to, options.backup_endpoint, options.backup_key_file});
  if (plan.to.empty()) plan.to = view.membership.timeline.backup_place;
  return plan;
}

Result<std::unique_ptr<backup::Key>> key_of(const uploader::Plan& plan) {
  return plan.key_file.empty() ? std::unique_ptr<backup::Key>() : backup::read_key_file(plan.key_file);
}

Result<restore::RestoredState> read_copy(const OwnView& view, const StateCopy& copy, const backup::Key* key, LogSink& log) {
  if (copy.kind == StateCopy::Kind::snapshot) return restore::state_of_snapshot(copy.place, key);
  if (copy.kind == StateCopy::Kind::set_aside) {
    auto survivor = read_closed_directory(view.options, set_aside_path(view.options), log);
    return survivor ? Result<restore::RestoredState>(std::move(survivor->state)) : fail(survivor.error());
  }
  const auto archive = archive::open_archive(copy.place, backup_of(view).endpoint);
  return archive ? restore::state_of_archive(**archive, {}, {.key = key, .salvage = true}) : fail(archive.error());
}

/// A listing cannot show that the files are intact, nor the revision at the end of the log.
void Surveyor::read_if_chosen(const OwnView& view, Findings& findings) {
  lifecycle::Survey& survey = findings.survey;
  for (std::vector<Content> read;;) {
    findings.diagnosis = lifecycle::diagnose(survey);
    if (findings.diagnosis.step != lifecycle::Diagnosis::Step::recover) return;
    const auto stored = std::ranges::find(survey.stored, *findings.diagnosis.newest);
    if (stored == survey.stored.end()) return;
    if (const auto known = std::ranges::find(read, *stored, &Content::copy); known != read.end()) {
      findings.administrators = known->administrators;
      return;
    }
    const auto content = content_of(view, *stored);
    if (content) {
      if (!content->damage.empty()) survey.backup_problem = content->damage;
      if (!content->damage.empty() && stored->index > content->copy.index)
        survey.backup_problem = "the last " + std::to_string(stored->index.minus(content->copy.index)) + " log entries of " +
                                lifecycle::describe(*stored) + " cannot be used: " + content->damage;
      *stored = read.emplace_back(*content).copy;
    } else {
      survey.backup_problem = content.error().context;
      survey.stored.erase(stored);
    }
  }
}

Result<Surveyor::Content> Surveyor::content_of(const OwnView& view, const StateCopy& listed) {
  const std::scoped_lock lock(mutex_);
  if (last_read_ && last_read_->first == listed) return last_read_->second;
  const auto key = key_of(backup_of(view));
  const auto state = key ? read_copy(view, listed, key->get(), log_) : fail(key.error());
  const auto administrators = state.and_then(administrators_in);
  if (!administrators) return fail(administrators.error());
  const Content content{restore::with_position_of(*state, listed), *administrators, state->damage};
  if (content.damage.empty()) last_read_ = {listed, content};  // else somebody may still mend it
  return content;
}

Result<Surveyor::Findings> Surveyor::run(const OwnView& view) {
  Findings findings;
  lifecycle::Survey& survey = findings.survey;
  // The members come last, so that the least time passes between their answers and what is done about them.
  list_stored_copies(view, survey);
  if (auto probed = probe_all(view, findings); !probed) return fail(probed.error());
  survey.answers.push_back({.name = view.options.name, .incarnation = view.incarnation, .report = view.report});
  for (const InitialMember& member : view.options.initial_cluster)
    if (view.options.mode == StartMode::members) survey.listed.push_back(member.name);
  for (const raft::Member& member : view.membership.members) {
    survey.members.push_back(member.name);
    if (member.incarnation.is_zero()) survey.vacant.push_back(member.name);
  }
  read_if_chosen(view, findings);
  // Only the leader's uploader compares the log with the backup's, which shows a quorum whose disks were rolled back.
  if (view.status && view.status->backup && view.status->backup->failing &&
      findings.diagnosis.step != lifecycle::Diagnosis::Step::none && findings.diagnosis.step < lifecycle::Diagnosis::Step::evict)
    findings.diagnosis.problem += "; also, the backup fails: " + view.status->backup->error;
  return findings;
}

}  // namespace conclave::app
