#include "scrubber.hpp"

#include <algorithm>
#include <future>
#include <utility>

#include "database_check.hpp"

namespace conclave::storage {
namespace {

constexpr int scrub_rounds_max = 4;
/// Between steps of a mebibyte, unless somebody waits for the pass.
constexpr Duration scrub_pause_max = milliseconds(100);
constexpr Duration scrub_poll = milliseconds(100);
constexpr Duration peer_copy_timeout = seconds(5);
constexpr Duration own_work_timeout = std::chrono::hours(1);
/// For the last entries of an abandoned segment to be applied, and to reach the backup.
constexpr Duration log_settle_time = seconds(2);
constexpr Duration scrub_retry_min = seconds(10);
constexpr Duration scrub_retry_max = std::chrono::minutes(10);

}  // namespace

/// A job, because no checkpoint is written beside one.
class Scrubber::DatabaseJob final : public Job {
 public:
  DatabaseJob(Scrubber& scrubber, std::uint64_t token) : scrubber_(scrubber), token_(token) {}

  Result<bool> step() override {
    const Parts& parts = scrubber_.parts_;
    if (!checked_.valid())
      checked_ =
          std::async(std::launch::async, check_database, parts.directory.root / "db", parts.state.writer().table().generation());
    if (checked_.wait_for(milliseconds(2)) != std::future_status::ready)
      return parts.state.write_history_early().transform([] { return true; });
    if (scrubber_.resume(token_)) scrubber_.on_database_checked(checked_.get());
    return false;
  }

 private:
  Scrubber& scrubber_;
  std::uint64_t token_;
  std::future<Result<bool>> checked_;
};

/// A start has just read most of the files, so the first pass waits a little: ten minutes if there is one a day.
Scrubber::Scrubber(Parts parts)
    : parts_(std::move(parts)),
      record_(ScrubRecord::read(parts_.directory.root)),
      token_(draw_incarnation().value()),
      first_pass_at_(Clock::now() + parts_.interval / 144) {
  if (record_.last_pass != 0 || !record_.rejoins.empty()) publish();
}

void Scrubber::begin(std::uint64_t pass) {
  parts_.thread.post([this, pass]() -> Result<void> {
    if ((pass_ && pass_->hurries) || (incomplete_ ? status_.begun_pass : status_.ended_pass) >= pass) return {};
    status_.begun_pass = std::max(status_.begun_pass, pass - 1);  // the number may be from before a restart
    begin_pass(true);
    return {};
  });
}

void Scrubber::take_memory(engine::StateInMemory state) {
  parts_.thread.post([this, state = std::move(state)]() mutable -> Result<void> {
    // Of another index it is the state before an installed snapshot.
    if (!resume(memory_token_) || state.applied != parts_.state.writer().handed().applied) return {};
    Round& round = pass_->round;
    if (round.state->run_problem().empty()) {
      round.memory = std::move(state);
      return mend_with([&](std::size_t, const PieceName& name) { return copy_in_memory(*round.memory, name); });
    }
    parts_.state.writer().replace_keys(std::move(state.keys));
    round.rewrites_keys = true;
    ++round.mended;
    return {};
  });
}

void Scrubber::take_copies(std::uint64_t token, std::optional<Bytes> answer) {
  parts_.thread.post([this, token, answer = std::move(answer)]() -> Result<void> {
    if (!resume(token)) return {};
    Round& round = pass_->round;
    if (!answer) {
      for (const auto& [name, problem] : std::exchange(round.damage, {})) {
        round.lost_until = std::max(round.lost_until, name.last);
        if (!name.key.empty()) round.lost_values.emplace(name.last, name.key);
      }
      return {};
    }
    const std::vector<ByteView> copies = copies_in_answer(answer->view());
    const std::uint64_t before = round.mended;
    auto mended =
        mend_with([&](std::size_t index, const PieceName&) { return std::string(index < copies.size() ? copies[index] : ""); });
    if (round.mended != before) --round.skipped_peers;  // it may have more than fits into one answer
    return mended;
  });
}

void Scrubber::read_copies(MemberId peer, std::uint64_t token, Bytes request) {
  parts_.thread.post([this, peer, token, request = std::move(request)]() -> Result<void> {
    StateWriter& writer = parts_.state.writer();
    std::optional<Error> damage;
    Bytes answer(answer_copy_request(writer.table(), writer.recent_history(), request.view(), damage));
    parts_.completions.report(engine::CopiesRead{peer, {token, true, std::move(answer)}});
    return damage ? parts_.completions.survive(*damage) : Result<void>();
  });
}

std::uint64_t Scrubber::suspend(Duration timeout) {
  suspended_until_ = Clock::now() + timeout;
  return ++token_;
}

bool Scrubber::resume(std::uint64_t token) {
  if (!pass_ || token != token_) return false;
  suspend({});
  parts_.thread.wake_background();
  return true;
}

/// A pass that a wrong clock has dated in the future must not put off the next one.
bool Scrubber::is_due() {
  return !incomplete_ && parts_.interval != Duration(0) && Clock::now() >= first_pass_at_ &&
         std::chrono::abs(milliseconds(ScrubRecord::now() - record_.last_pass)) >= parts_.interval;
}

void Scrubber::begin_pass(bool hurries) {
  pass_.emplace(Pass{hurries});
  ++status_.begun_pass;
  status_.read_bytes = 0;
  static_cast<void>(resume(token_));
  publish();
}

Result<Duration> Scrubber::step() {
  const Clock::time_point began = Clock::now();
  if (!lost_until_.is_zero() && !lacks_history() && !std::exchange(hurried_for_compaction_, true)) retry_at_ = began;
  if (lacks_history()) hurried_for_compaction_ = false;
  const bool must_hurry = began >= retry_at_ && (parts_.completions.has_seen_damage() || status_.damaged != 0 || incomplete_);
  if (must_hurry ? !(pass_ && pass_->hurries) : !pass_ && is_due()) begin_pass(must_hurry);
  if (record_.forget_old() || (pass_ && began - published_at_ >= scrub_poll)) publish();
  if (!pass_) return seconds(1);
  if (began < suspended_until_) return scrub_poll;
  if (auto advanced = advance(); !advanced) return fail(advanced.error());
  const Duration took = std::min<Duration>(Clock::now() - began, milliseconds(20));
  return pass_ && pass_->hurries ? took / 2 : took + std::min(scrub_pause_max, parts_.interval / 20'000);
}

Result<void> Scrubber::advance() {
  Round& round = pass_->round;
  switch (round.stage) {
    case Stage::database:
      parts_.completions.forget_damage();
      parts_.thread.add(std::make_unique<DatabaseJob>(*this, suspend(own_work_timeout)));
      break;
    case Stage::small_files: return mend_small_files();
    case Stage::state: return scrub_state();
    case Stage::log: return scrub_log();
    case Stage::checkpoint:
      round.stage = Stage::log_cut;
      parts_.state.checkpoint_then([this, token = suspend(own_work_timeout)](bool written) {
        if (!resume(token)) return;
        pass_->round.cut_deadline = Clock::now() + log_settle_time;
        if (written) return;
        pass_->round.stage = Stage::checkpoint;
        suspend(seconds(2));
      });
      break;
    case Stage::log_cut:
      if (const auto& damage = round.log->damage(); damage && damage->segment < parts_.index.extent().first) {
        ++round.mended;
      } else if (damage && Clock::now() < round.cut_deadline) {
        parts_.abandon_log(damage->segment);
        suspend(scrub_poll);
        break;
      }
      end_round();
  }
  return {};
}

void Scrubber::on_database_checked(const Result<bool>& checked) {
  if (checked && !*checked) return;
  pass_->round.stage = Stage::small_files;
  if (checked) return;
  if (checked.error().code != Errc::corruption) {
    pass_->round.unchecked = checked.error().context;
    return;
  }
  note_found(checked.error().context);
  pass_->round.needs_rejoin = true;
  // Reading on through a damaged table would stop a member that can still serve.
  end_round();
}

Result<void> Scrubber::mend_small_files() {
  // The log depends on MARK, but only the next start needs IDENTITY.
  const auto mark = parts_.mark.mend();
  if (!mark) return fail(mark.error());
  const auto identity = mend_identity(parts_.directory);
  if (!identity && identity.error().code != Errc::io_error) return fail(identity.error());
  if (!identity) pass_->round.unchecked = identity.error().context;
  for (const auto& [name, mended] : {std::pair("IDENTITY", identity.value_or(false)), std::pair("MARK", *mark)}) {
    if (!mended) continue;
    note_found((parts_.directory.root / name).string() + " is damaged or missing");
    ++pass_->round.mended;
  }
  pass_->round.stage = Stage::state;
  return {};
}

Result<void> Scrubber::scrub_state() {
  Round& round = pass_->round;
  StateWriter& writer = parts_.state.writer();
  if (std::exchange(round.generation, writer.table().generation()) != writer.table().generation()) {
    round.state.emplace(writer.table(), writer.handed().revision);
    round.damage.clear();
  }
  const bool needs_keys = !round.state->run_problem().empty() && !round.rewrites_keys && !writer.is_replacing_keys();
  if (needs_keys || (!round.damage.empty() && !round.memory)) {
    memory_token_ = suspend(own_work_timeout);
    parts_.completions.report(engine::MemoryWanted{});
  } else if (!round.damage.empty()) {
    ask_peer();
  } else if (round.state->done()) {
    if (!round.state->run_problem().empty()) note_found(round.state->run_problem());
    const auto last_use = writer.table().values().last_use_of(round.lost_values, writer.handed().revision);
    if (!last_use) return fail(last_use.error());
    round.lost_until = std::max(round.lost_until, *last_use);
    round.memory.reset();
    round.log.emplace(parts_.segments, parts_.index);
    round.stage = Stage::log;
  } else {
    const auto read = round.state->step(writer.table(), writer.handed().compacted, parts_.step_bytes, round.damage);
    if (!read) return fail(read.error());
    status_.read_bytes += *read;
    round.skipped_peers = 0;
    for (const auto& [name, problem] : round.damage) note_found(problem + " (revision " + to_string(name.last) + ")");
    if (round.memory) return mend_with([&](std::size_t, const PieceName& name) { return copy_in_memory(*round.memory, name); });
  }
  return {};
}

Result<void> Scrubber::mend_with(const std::function<std::string(std::size_t, const PieceName&)>& copy_of) {
  Round& round = pass_->round;
  StateWriter& writer = parts_.state.writer();
  if (round.generation != writer.table().generation()) return {};
  std::size_t index = 0;
  for (StateScrub::Damage& damage : std::exchange(round.damage, {})) {
    const auto mended = mend_piece(writer.table(), damage.name, copy_of(index++, damage.name), writer.handed().compacted);
    if (!mended) return fail(mended.error());
    if (*mended) ++round.mended;
    if (!*mended) round.damage.push_back(std::move(damage));
  }
  return {};
}

void Scrubber::ask_peer() {
  Round& round = pass_->round;
  std::vector<PieceName> names;
  names.reserve(round.damage.size());
  for (const StateScrub::Damage& damage : round.damage) names.push_back(damage.name);
  parts_.completions.report(
      engine::CopiesWanted{suspend(peer_copy_timeout), round.skipped_peers++, Bytes(encode_copy_request(names))});
}

Result<void> Scrubber::scrub_log() {
  Round& round = pass_->round;
  if (!round.log->done())
    return round.log->step(parts_.step_bytes).transform([&](std::uint64_t bytes) { status_.read_bytes += bytes; });
  if (const auto& damage = round.log->damage()) {
    note_found(damage->problem);
    parts_.abandon_log(damage->segment);
    suspend(log_settle_time);
  }
  round.stage = Stage::checkpoint;
  if (round.found == 0) end_round();
  return {};
}

void Scrubber::note_found(const std::string& problem) {
  pass_->hurries = true;
  if (pass_->round.found++ != 0) return;
  pass_->round.problem = problem;
  if (!pass_->problem.empty()) return;
  pass_->problem = problem;
  parts_.log.warning("damage found", {{"what", problem}});
}

void Scrubber::end_round() {
  Pass& pass = *pass_;
  const Round& round = pass.round;
  pass.mended += round.mended;
  // Even without a repair, the checkpoint of the first round may have dropped what was damaged.
  if (round.found != 0 && !round.needs_rejoin && (round.mended != 0 || pass.rounds == 1) && pass.rounds < scrub_rounds_max) {
    Pass next{true, pass.rounds + 1, pass.mended, pass.problem};
    pass_.emplace(std::move(next));
    status_.read_bytes = 0;
    return;
  }
  lost_until_ = round.lost_until;
  incomplete_ = round.found == 0 && !round.unchecked.empty();
  const bool is_sound = round.found == 0 && !incomplete_;
  if (!incomplete_) status_.ended_pass = status_.begun_pass;
  status_.mended += pass.mended;
  status_.damaged = round.found;
  status_.problem = round.found != 0 ? round.problem : pass.mended != 0 ? pass.problem : "";
  status_.needs_rejoin = round.needs_rejoin;
  if (!lost_until_.is_zero()) {
    status_.problem +=
        "; no connected member has a good copy, and this one sends no snapshot to another meanwhile; `conclavectl compact " +
        to_string(lost_until_.next()) + "` ends that" +
        (lost_until_ < parts_.state.writer().handed().revision ? "" : ", after the next write");
  }
  if (round.needs_rejoin)
    status_.problem += "; only a rejoin mends that, for which it needs --members and a sound majority of others";
  record_ = ScrubRecord::read(parts_.directory.root);  // an operator deletes it to end the alarm
  if (!incomplete_) record_.last_pass = ScrubRecord::now();
  if (pass.mended != 0) record_.mends.push_back(ScrubRecord::now());
  record_.write(parts_.directory.root);
  retry_pause_ = is_sound ? seconds(1) : std::clamp(2 * retry_pause_, scrub_retry_min, scrub_retry_max);
  retry_at_ = Clock::now() + retry_pause_;
  if (round.found != 0) parts_.log.error("damage could not be mended", {{"pieces", round.found}, {"what", status_.problem}});
  if (incomplete_) parts_.log.warning("the scrub is incomplete and will be repeated", {{"why", round.unchecked}});
  if (is_sound) parts_.log.info("scrub done", {{"bytes", status_.read_bytes}, {"mended", pass.mended}});
  pass_.reset();
  publish();
}

void Scrubber::publish() {
  published_at_ = Clock::now();
  status_.running = pass_.has_value();
  status_.ended_millis = record_.last_pass;
  status_.recent_cases = record_.mends.size() + record_.rejoins.size();
  parts_.completions.report(engine::ScrubNews{std::make_shared<const engine::ScrubStatus>(status_)});
}

}  // namespace conclave::storage
