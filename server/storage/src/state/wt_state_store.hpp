#pragma once

#include <atomic>
#include <cstddef>
#include <filesystem>
#include <functional>
#include <optional>

#include "completions.hpp"
#include "conclave/engine/ports.hpp"
#include "disk_watch.hpp"
#include "history_reader.hpp"
#include "list_read_ahead.hpp"
#include "purge_schedule.hpp"
#include "revision_times.hpp"
#include "shared_index.hpp"
#include "state_thread.hpp"
#include "state_writer.hpp"

namespace conclave::storage {

/// The state machine's rows in WiredTiger and beside it, written by the state thread. The port's calls only post to that thread and
/// may come from any one thread; the rest is for other parts of the state thread.
class WtStateStore final : public engine::StateStore {
 public:
  struct Parts {
    StateWriter writer;
    std::filesystem::path root;  ///< whose size a checkpoint reports
    std::size_t dirty_bytes_max = 0;
    std::size_t chunk_bytes = 0;  ///< what a step writes or merges
    RevisionTimes times;
    Duration purge_pause{};
    std::function<void(std::function<void(std::optional<Index>)>)> seal_log;  ///< FileLogStore::seal()
  };
  /// All references outlive it; the thread is stopped before it goes.
  WtStateStore(Parts parts, Progress& progress, DiskWatch& disk, StateThread& thread, Completions& completions);

  void apply(mvcc::StateDelta delta) override;
  void set_durable(Index durable) override;
  void checkpoint(std::uint64_t data_bytes) override;
  void read_history(std::uint64_t token, const mvcc::WatchSpec& wanted, Revision from, Revision to, engine::HistoryLimits limits) override;
  void read_overlay(std::uint64_t token, mvcc::OverlayQuery query) override;
  [[nodiscard]] std::size_t backlog_bytes() const override;
  [[nodiscard]] std::uint64_t log_room_bytes() const override { return log_room_bytes_; }
  [[nodiscard]] engine::PurgeNeeds purge_needs() const override { return {purge_is_due_ || purge_awaits_checkpoint_, sealed_.get()}; }
  void measure_history() override;
  void read_times(std::uint64_t token, Revision from) override;

  // --- On the state thread
  // ----------------------------------------------------------------------------------------------------------
  [[nodiscard]] StateWriter& writer() { return parts_.writer; }
  /// Notes when the newest revision came; once a second is enough. For want of room there is no note.
  void note_time();
  /// What may be written now. Reports when the disk has become low or full, or is no longer.
  const DiskRoom& room();
  /// StateWriter::merge() with that room.
  void merge();
  /// Whether all that is merged still fits on the disk, which another program may fill at any time. Ask before each step of writing.
  [[nodiscard]] bool has_room();
  /// One step towards a table that holds exactly one applied index, after has_room(). False: it does.
  [[nodiscard]] Result<bool> step_to_clean();
  /// Lets purge_needs() ask for a checkpoint if a purge is due; once a second is enough.
  void look_for_purge() { purge_is_due_ = is_purge_due(writer().handed()); }
  /// Starts writing early if that is due and no job runs.
  void write_if_due();
  /// For a long job, so that history does not pile up meanwhile.
  [[nodiscard]] Result<void> write_history_early();
  /// Writes a database checkpoint; the table must be clean.
  [[nodiscard]] Result<void> write_checkpoint();
  /// A checkpoint that the engine does not hear of.
  /// `written` is false if the disk had no room for it.
  void checkpoint_then(std::function<void(bool written)> done);
  /// Before an orderly end: writes everything that may be written.
  [[nodiscard]] Result<void> finish();

 private:
  class CheckpointJob;
  class EarlyJob;
  class IndexJob;

  [[nodiscard]] bool is_purge_due(const mvcc::MetaRow& state);
  /// Writes a checkpoint as write_checkpoint() does, and begins a purge with it.
  [[nodiscard]] Result<void> write_checkpoint_and_purge();

  Parts parts_;
  Progress& progress_;
  DiskWatch& disk_;
  StateThread& thread_;
  Completions& completions_;
  ListReadAhead read_ahead_;
  std::int64_t upgrade_millis_;
  PurgeSchedule purges_;
  std::uint64_t purged_generation_;
  std::atomic<bool> purge_is_due_ = false;
  std::atomic<bool> purge_awaits_checkpoint_ = false;  // after which the files go that it has copied
  SharedIndex sealed_;  // the end of the log's files that the last purge has ended
  bool had_room_ = true;
  std::atomic<std::uint64_t> log_room_bytes_ = DiskRoom::unlimited;
  std::atomic<bool> lacks_room_ = false;
  std::atomic<std::size_t> posted_bytes_ = 0;  // of history that the thread has not taken yet
};

}  // namespace conclave::storage
