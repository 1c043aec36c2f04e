#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <vector>

#include "conclave/engine/engine.hpp"
#include "conclave/engine/ports.hpp"
#include "conclave/shipper/shipper.hpp"

namespace conclave::app {

/// What the thread of a continuous backup asks of its member: each question runs on the loop, between two passes of the engine. Log
/// and state are read by the stores' threads, under a number that is no member's.
class BackupFeed final : public shipper::Member {
 public:
  /// `own` counts where the settings of the cluster say nothing. `wake` makes the loop run a pass soon; any thread may call it.
  BackupFeed(const engine::Engine& engine, engine::LogStore& log, engine::SnapshotStore& snapshots, shipper::Plan own,
             std::function<void(engine::Event)> wake);

  // --- On the loop ---
  /// True: the event was for this, not for the engine.
  [[nodiscard]] bool take(engine::Event& event);
  /// Once in each pass.
  void answer();
  /// The loop has ended: nobody is answered any more.
  void close();

  // --- On the shipper's threads ---
  [[nodiscard]] Result<Now> now() override;
  void await_plan() override;
  [[nodiscard]] Result<std::vector<raft::EntryPtr>> log(Index from, std::size_t bytes) override;
  void tell_behind(std::optional<Behind> behind) override;
  [[nodiscard]] Result<std::optional<Piece>> copy(std::uint64_t offset) override;
  void end_copy() override;

 private:
  /// Runs `question` on the loop and waits until `is_answered`, which is looked at after each change. Error: shutting_down.
  [[nodiscard]] Result<void> ask(std::function<void()> question, const std::function<bool()>& is_answered);
  [[nodiscard]] Result<void> read_piece(std::uint64_t offset);
  void look_at_settings();
  [[nodiscard]] engine::BackupNews news() const;

  const engine::Engine& engine_;
  engine::LogStore& log_;
  engine::SnapshotStore& snapshots_;
  const shipper::Plan own_;
  std::function<void(engine::Event)> wake_;
  raft::ClusterSettings settings_;  // of the loop: what plan_ was made of

  std::mutex mutex_;  // for all below
  std::condition_variable changed_;
  bool closed_ = false;
  shipper::Plan plan_;
  std::vector<std::function<void()>> questions_;
  std::optional<Now> now_;
  std::optional<std::vector<raft::EntryPtr>> entries_;
  std::optional<std::optional<raft::SnapshotChunk>> chunk_;
  std::optional<Behind> behind_;
  std::optional<raft::SnapshotMeta> copying_;  // of the thread that copies: what is being read
};

/// What the settings of the cluster make of a member's own plan.
[[nodiscard]] shipper::Plan plan_with(const raft::ClusterSettings& settings, shipper::Plan own);

}  // namespace conclave::app
