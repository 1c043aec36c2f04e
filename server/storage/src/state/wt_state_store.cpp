#include "wt_state_store.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "conclave/base/assert.hpp"
#include "history_sizes.hpp"
#include "overlay_reader.hpp"
#include "upgrade_time.hpp"

namespace conclave::storage {
namespace {

std::int64_t millis_since_epoch() { return std::chrono::floor<milliseconds>(std::chrono::system_clock::now().time_since_epoch()).count(); }

/// As StateWriter::backlog_bytes() counts it, about. The history row is the last change of a delta.
std::size_t history_bytes_of(const mvcc::StateDelta& delta) {
  constexpr std::size_t counted_max = 16 << 20;
  const auto* row = delta.changes.empty() ? nullptr : std::get_if<mvcc::HistoryRow>(&delta.changes.back());
  if (row == nullptr) return 0;
  std::size_t bytes = 0;
  for (const auto& batch : row->batches) {
    for (const mvcc::Event& event : batch->events) {
      bytes += event.kv->size() + (event.prev ? event.prev->size() : 0);
      if (bytes >= counted_max) return counted_max;
    }
  }
  return bytes;
}

}  // namespace

/// Everything handed over and allowed when it starts; what comes while it runs is for the next one, so it ends. Then runs are
/// merged and files removed, which is part of it so that the members do it in turns as well; what comes meanwhile waits no longer
/// than at other times.
class WtStateStore::CheckpointJob final : public Job {
 public:
  CheckpointJob(WtStateStore& store, std::uint64_t data_bytes, std::function<void(bool)> done = {})
      : store_(store), data_bytes_(data_bytes), done_(std::move(done)) {}

  Result<bool> step() override {
    if (stage_ == Stage::begins) store_.merge();
    if (stage_ == Stage::merges || stage_ == Stage::removes) return clean_up();
    if (!can_write()) {
      // The log keeps the changes, and the engine asks again. Files that the last checkpoint has freed can still go.
      stage_ = Stage::removes;
      postponed_ = true;
      return true;
    }
    stage_ = Stage::writes;
    const auto more = store_.step_to_clean();
    if (!more.has_value() || *more) return more;
    const auto began = std::chrono::steady_clock::now();
    // Only the engine's checkpoints are made in turns.
    purges_ = !done_ && store_.is_purge_due(store_.writer().meta());
    if (auto done = purges_ ? store_.write_checkpoint_and_purge() : store_.write_checkpoint(); !done.has_value()) return fail(done.error());
    flush_ = std::chrono::steady_clock::now() - began;
    const auto& meta = store_.writer().meta();
    applied_ = {meta.applied_term, meta.applied};
    compacted_ = meta.compacted;
    stage_ = Stage::merges;
    return true;
  }

 private:
  enum class Stage : std::uint8_t { begins, writes, merges, removes };

  /// Even a checkpoint without keys writes some pages, and WiredTiger cannot go on if that fails.
  bool can_write() { return store_.has_room() && store_.room().for_accepted >= small_checkpoint_bytes / 4; }

  /// Every other step at most is for what came meanwhile: there may be more all the time.
  Result<bool> clean_up() {
    auto& writer = store_.writer();
    store_.merge();
    const auto bytes_max = store_.parts_.dirty_bytes_max;
    wrote_ = store_.has_room() && !wrote_ && (early_ || writer.is_due(bytes_max));
    if (wrote_) {
      const auto more = writer.write_early(bytes_max);
      early_ = more.has_value() && *more;
      return more.has_value() ? Result<bool>(true) : more;
    }
    return stage_ == Stage::merges ? merge(writer) : remove(writer);
  }

  /// What was merged is durable, and what it was merged from goes, with the next checkpoint: with one of its own if nothing was
  /// written meanwhile.
  Result<bool> merge(StateWriter& writer) {
    const auto more = writer.table().reclaim(store_.parts_.chunk_bytes, data_bytes_, compacted_, store_.room());
    if (!more.has_value() && !store_.completions_.survive(more.error())) return more;
    merged_ = merged_ || more.value_or(false);
    if (purges_) store_.purges_.count(store_.parts_.chunk_bytes, PurgeSchedule::Clock::now());
    if (more.value_or(false)) return true;
    if (merged_ && writer.clean() && can_write()) {
      if (auto done = store_.write_checkpoint(); !done.has_value()) return fail(done.error());
    } else if (merged_ && purges_) {
      store_.purge_awaits_checkpoint_ = true;
    }
    stage_ = Stage::removes;
    return true;
  }

  Result<bool> remove(StateWriter& writer) {
    const auto more = writer.table().remove_some();
    if (!more.has_value() || *more) return more;
    if (done_) done_(!postponed_);
    if (!done_) store_.completions_.report(engine::CheckpointDone{applied_, disk_usage(store_.parts_.root), flush_});
    return false;
  }

  WtStateStore& store_;
  std::uint64_t data_bytes_;
  std::function<void(bool)> done_;
  Duration flush_{};
  Stage stage_ = Stage::begins;
  raft::EntryId applied_;
  Revision compacted_;  // as of the checkpoint
  bool postponed_ = false;  // applied_ stays zero
  bool merged_ = false;
  bool purges_ = false;
  bool wrote_ = false;  // in the last step, instead of merging
  bool early_ = false;  // rows or history that were too much are being written
};

/// Spreads the writing over the time between checkpoints and bounds the memory it needs.
class WtStateStore::EarlyJob final : public Job {
 public:
  explicit EarlyJob(WtStateStore& store) : store_(store) {}
  Result<bool> step() override { return store_.has_room() ? store_.writer().write_early(store_.parts_.dirty_bytes_max) : false; }

 private:
  WtStateStore& store_;
};

/// Indexes the history that an older program wrote, or that was only indexed in memory. Each step is a job of its own, so that
/// other jobs do not wait for all of it.
class WtStateStore::IndexJob final : public Job {
 public:
  explicit IndexJob(WtStateStore& store) : store_(store) {}
  Result<bool> step() override {
    const auto more = store_.writer().table().index_some(store_.parts_.chunk_bytes);
    if (!more.has_value()) return store_.completions_.survive(more.error()).transform([] { return false; });
    store_.merge();
    if (store_.writer().is_due(store_.parts_.dirty_bytes_max)) store_.thread_.add(std::make_unique<EarlyJob>(store_));
    if (*more) store_.thread_.add(std::make_unique<IndexJob>(store_));
    return false;
  }

 private:
  WtStateStore& store_;
};

WtStateStore::WtStateStore(Parts parts, Progress& progress, DiskWatch& disk, StateThread& thread, Completions& completions)
    : parts_(std::move(parts)),
      progress_(progress),
      disk_(disk),
      thread_(thread),
      completions_(completions),
      upgrade_millis_(note_upgrade_time(parts_.root, millis_since_epoch())),
      purges_(parts_.writer.handed().compacted, parts_.purge_pause, PurgeSchedule::Clock::now()),
      purged_generation_(parts_.writer.table().generation()) {
  thread_.post([this]() -> Result<void> {
    thread_.add(std::make_unique<IndexJob>(*this));
    return {};
  });
}

void WtStateStore::apply(mvcc::StateDelta delta) {
  const std::size_t bytes = history_bytes_of(delta);
  posted_bytes_ += bytes;
  thread_.post_later([this, bytes, delta = std::move(delta)]() mutable -> Result<void> {
    writer().hand_over(std::move(delta));
    posted_bytes_ -= bytes;
    return {};
  });
}

void WtStateStore::set_durable(Index durable) {
  progress_.settled.raise(durable);
  thread_.post_later([this, durable]() -> Result<void> {
    writer().set_durable(durable);
    write_if_due();
    return {};
  });
}

/// Slowing down makes no room, and would keep the engine from the compaction that does.
std::size_t WtStateStore::backlog_bytes() const { return posted_bytes_ + (lacks_room_ ? 0 : parts_.writer.backlog_bytes()); }

const DiskRoom& WtStateStore::room() {
  if (auto looked = disk_.look(writer().owed_bytes()); !looked.has_value()) thread_.post([looked] { return looked; });
  if (const auto change = disk_.take_change()) completions_.report(*change);
  log_room_bytes_ = disk_.room().for_log;
  return disk_.room();
}

bool WtStateStore::has_room() {
  disk_.check_for_sudden_loss();
  const DiskRoom& now = room();
  const bool fits = writer().fits(now);
  if (std::exchange(had_room_, fits) && !fits)
    completions_.log().warning("no disk space for a checkpoint", {{"missing_bytes", writer().merged_bytes() - now.for_accepted}});
  return fits;
}

void WtStateStore::merge() {
  writer().merge(room());
  lacks_room_ = writer().lacks_room();
}

void WtStateStore::measure_history() {
  thread_.post([this]() -> Result<void> {
    auto measured = storage::measure_history(writer(), parts_.times, millis_since_epoch());
    if (!measured.has_value()) return fail(measured.error());
    measured->since_upgrade = milliseconds(std::max<std::int64_t>(0, millis_since_epoch() - upgrade_millis_));
    completions_.report(std::move(*measured));
    return {};
  });
}

void WtStateStore::write_if_due() {
  room();
  // A job works on what was merged when it began: a checkpoint would never end, and an image shows one applied index.
  if (thread_.has_jobs()) return;
  merge();
  if (writer().is_due(parts_.dirty_bytes_max)) thread_.add(std::make_unique<EarlyJob>(*this));
}

Result<void> WtStateStore::write_history_early() {
  constexpr int chunks_max = 4;  // history holds the previous values too, so it counts for more than it writes
  merge();
  Result<void> done;
  for (int chunk = 0; chunk < chunks_max && done.has_value() && has_room(); ++chunk)
    done = writer().write_history_early(parts_.dirty_bytes_max);
  return done;
}

void WtStateStore::checkpoint(std::uint64_t data_bytes) {
  thread_.post([this, data_bytes]() -> Result<void> {
    thread_.add(std::make_unique<CheckpointJob>(*this, data_bytes));
    return {};
  });
}

void WtStateStore::checkpoint_then(std::function<void(bool)> done) {
  thread_.add(std::make_unique<CheckpointJob>(*this, UINT64_MAX, std::move(done)));
  thread_.add(std::make_unique<IndexJob>(*this));  // damage stops it
}

void WtStateStore::read_history(std::uint64_t token, const mvcc::WatchSpec& wanted, Revision from, Revision to, engine::HistoryLimits limits) {
  thread_.post([this, token, wanted, from, to, limits]() -> Result<void> {
    auto answer = storage::read_history(writer(), token, wanted, from, to, limits);
    if (!answer.has_value()) {
      if (auto survived = completions_.survive(answer.error()); !survived.has_value()) return survived;
      answer = engine::HistoryRead{.token = token, .from = from, .batches = {}, .damaged = true};
    }
    completions_.report(std::move(*answer));
    return {};
  });
}

void WtStateStore::read_overlay(std::uint64_t token, mvcc::OverlayQuery query) {
  thread_.post([this, token, query = std::move(query)]() -> Result<void> {
    auto answer = storage::read_overlay(writer(), token, query, read_ahead_.versions_for(writer(), query));
    if (!answer.has_value())
      return completions_.survive(answer.error()).transform([&] { completions_.report(engine::OverlayRead{token, {}, false, true}); });
    const std::size_t rows = answer->overlay.cut_at ? 0 : answer->overlay.rows.size();
    completions_.report(std::move(*answer));
    const auto ahead = read_ahead_.after(writer(), query, rows);
    return ahead.has_value() ? ahead : completions_.survive(ahead.error());
  });
}

void WtStateStore::read_times(std::uint64_t token, Revision from) {
  thread_.post([this, token, from]() -> Result<void> {
    note_time();
    completions_.report(parts_.times.read(token, from));
    return {};
  });
}

void WtStateStore::note_time() {
  const mvcc::MetaRow& state = writer().handed();
  static_cast<void>(parts_.times.note(millis_since_epoch(), state.revision, state.compacted));
}

Result<bool> WtStateStore::step_to_clean() {
  if (writer().clean()) return false;
  if (auto done = writer().write_chunk(); !done.has_value()) return fail(done.error());
  return !writer().clean();
}

Result<void> WtStateStore::write_checkpoint() {
  CONCLAVE_ASSERT_MSG(writer().clean(), "a checkpoint would make half-written state durable");
  if (auto done = writer().table().flush(); !done.has_value()) return done;
  if (auto done = writer().table().session().checkpoint(); !done.has_value()) return done;
  progress_.checkpoint.raise(writer().meta().applied);
  writer().table().checkpointed();
  purge_awaits_checkpoint_ = false;
  return {};
}

bool WtStateStore::is_purge_due(const mvcc::MetaRow& state) {
  StateTable& table = writer().table();
  // A received snapshot has the sender's oldest row, which may begin with compacted revisions.
  if (std::exchange(purged_generation_, table.generation()) != table.generation()) purges_.forget();
  return purges_.is_due(state.compacted, PurgeSchedule::Clock::now()) && table.can_purge() && !room().low;
}

/// The log is sealed after the checkpoint, when it is known to have every entry that the compaction has passed.
Result<void> WtStateStore::write_checkpoint_and_purge() {
  purge_is_due_ = false;
  StateTable& table = writer().table();
  const bool is_full = purges_.begin(writer().meta(), PurgeSchedule::Clock::now()) == PurgeSchedule::Scope::all;
  if (auto begun = table.begin_purge(writer().meta().compacted); !begun.has_value()) {
    if (auto survived = completions_.survive(begun.error()); !survived.has_value()) return survived;
    purges_.forget();
  }
  if (auto done = write_checkpoint(); !done.has_value() || !is_full) return done;
  table.begin_purge_of_keys();
  parts_.seal_log([this](std::optional<Index> last) {
    if (last) return sealed_.raise(*last);
    thread_.post([this]() -> Result<void> {
      purges_.forget();
      return {};
    });
  });
  return {};
}

Result<void> WtStateStore::finish() {
  merge();
  while (!writer().clean()) {
    // The failure keeps the connection from being closed, which would make a half-written table durable.
    if (!has_room()) return fail(Errc::io_error, "no disk space for a last checkpoint; the next start reads the changes from the log");
    if (auto done = writer().write_chunk(); !done.has_value()) return done;
  }
  if (auto done = writer().table().seal_index(); !done.has_value()) return done;
  return writer().table().flush();  // the end of the connection is a checkpoint
}

}  // namespace conclave::storage
