#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "conclave/engine/engine.hpp"
#include "conclave/engine/ports.hpp"
#include "conclave/location/uploader.hpp"

namespace conclave::app {

/// Serves the requests of the continuous backup's threads. Each runs on the loop, between two passes of the engine. The storage
/// threads read log and state for it, under an id that no member has.
class BackupFeed final : public uploader::Member {
 public:
  /// `own` applies where the cluster settings are unset. `wake` makes the loop run a pass soon; any thread may call it.
  BackupFeed(const engine::Engine& engine, engine::LogStore& log, engine::SnapshotStore& snapshots, uploader::Plan own,
             LogSink& sink, std::function<void(engine::Event)> wake);

  // --- On the loop ---
  /// Returns true if the event was for the backup and not for the engine.
  [[nodiscard]] bool take(engine::Event& event);
  /// Runs the queued requests. Call once in each pass.
  void run_requests(Instant now);
  /// The engine has shut down, and the backup still lacks its last writes. It ends by itself after a few seconds.
  [[nodiscard]] bool is_draining() const { return draining_; }
  /// Call when the loop has ended. All requests fail from then on.
  void close();

  // --- On the uploader's threads ---
  [[nodiscard]] Result<Now> now() override;
  void await_plan() override;
  [[nodiscard]] Result<std::vector<raft::EntryPtr>> log(Index from, std::size_t bytes) override;
  void report(std::optional<Report> report) override;
  void drained() override;
  [[nodiscard]] Result<std::optional<Piece>> read_snapshot(std::uint64_t offset) override;
  void end_snapshot() override;

 private:
  /// Runs `request` on the loop and waits until `is_done`, which is checked after each change. Error: shutting_down.
  [[nodiscard]] Result<void> run_on_loop(std::function<void()> request, const std::function<bool()>& is_done);
  [[nodiscard]] Result<void> read_piece(std::uint64_t offset);
  void check_settings();
  void check_shutdown(Instant now);
  void check_for_hang();
  [[nodiscard]] Now current_state() const;
  [[nodiscard]] engine::BackupNews status_event() const;

  const engine::Engine& engine_;
  engine::LogStore& log_;
  engine::SnapshotStore& snapshots_;
  const uploader::Plan own_;
  std::function<void(engine::Event)> wake_;
  LogSink& sink_;

  // Of the loop.
  raft::ClusterSettings settings_;  // what plan_ was made of
  bool founding_;                   // the cluster had no timeline at the last pass, and is new
  Term first_use_term_;             // in which the cluster was founded or got its current backup location, if this process saw that
  std::optional<Instant> drain_until_;
  bool draining_ = false;

  std::mutex mutex_;  // for all below
  std::condition_variable changed_;
  bool closed_ = false;
  uploader::Plan plan_;
  std::vector<std::function<void()>> requests_;
  std::optional<Now> now_;
  std::optional<std::vector<raft::EntryPtr>> entries_;
  std::optional<std::optional<raft::SnapshotChunk>> chunk_;
  bool drained_ = false;
  engine::BackupNews reported_;
  std::chrono::steady_clock::time_point reported_at_;
  std::optional<raft::SnapshotMeta> copying_;  // of the snapshot thread: the image that is being read
};

}  // namespace conclave::app
