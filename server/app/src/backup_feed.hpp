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
#include "conclave/archive/shipper.hpp"

namespace conclave::app {

/// What the thread of a continuous backup asks of its member: each question runs on the loop, between two passes of the engine. Log
/// and state are read by the stores' threads, under a number that is no member's.
class BackupFeed final : public shipper::Member {
 public:
  /// `own` counts where the settings of the cluster say nothing. `wake` makes the loop run a pass soon; any thread may call it.
  BackupFeed(const engine::Engine& engine, engine::LogStore& log, engine::SnapshotStore& snapshots, shipper::Plan own,
             LogSink& sink, std::function<void(engine::Event)> wake);

  // --- On the loop ---
  /// True: the event was for this, not for the engine.
  [[nodiscard]] bool take(engine::Event& event);
  /// Once in each pass.
  void answer(Instant now);
  /// The engine has shut down, and the backup still lacks its last writes. It ends by itself after a few seconds.
  [[nodiscard]] bool is_draining() const { return draining_; }
  /// The loop has ended: nobody is answered any more.
  void close();

  // --- On the shipper's threads ---
  [[nodiscard]] Result<Now> now() override;
  void await_plan() override;
  [[nodiscard]] Result<std::vector<raft::EntryPtr>> log(Index from, std::size_t bytes) override;
  void report(std::optional<Report> report) override;
  void drained() override;
  [[nodiscard]] Result<std::optional<Piece>> copy(std::uint64_t offset) override;
  void end_copy() override;

 private:
  /// Runs `question` on the loop and waits until `is_answered`, which is looked at after each change. Error: shutting_down.
  [[nodiscard]] Result<void> ask(std::function<void()> question, const std::function<bool()>& is_answered);
  [[nodiscard]] Result<void> read_piece(std::uint64_t offset);
  void look_at_settings();
  void look_at_shutdown(Instant now);
  void look_for_hang();
  [[nodiscard]] Now look() const;
  [[nodiscard]] engine::BackupNews news() const;

  const engine::Engine& engine_;
  engine::LogStore& log_;
  engine::SnapshotStore& snapshots_;
  const shipper::Plan own_;
  std::function<void(engine::Event)> wake_;
  LogSink& sink_;

  // Of the loop.
  raft::ClusterSettings settings_;  // what plan_ was made of
  bool founding_;                   // the cluster had no timeline at the last pass, and is new
  Term first_use_term_;             // in which the cluster was founded or got its present place, if this process saw that
  std::optional<Instant> drain_until_;
  bool draining_ = false;

  std::mutex mutex_;  // for all below
  std::condition_variable changed_;
  bool closed_ = false;
  shipper::Plan plan_;
  std::vector<std::function<void()>> questions_;
  std::optional<Now> now_;
  std::optional<std::vector<raft::EntryPtr>> entries_;
  std::optional<std::optional<raft::SnapshotChunk>> chunk_;
  bool drained_ = false;
  engine::BackupNews reported_;
  std::chrono::steady_clock::time_point reported_at_;
  std::optional<raft::SnapshotMeta> copying_;  // of the thread that copies: what is being read
};

/// What the settings of the cluster make of a member's own plan.
[[nodiscard]] shipper::Plan plan_with(const raft::ClusterSettings& settings, shipper::Plan own);

}  // namespace conclave::app
