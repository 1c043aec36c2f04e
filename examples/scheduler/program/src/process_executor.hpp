#pragma once

#include <map>
#include <memory>

#include "conclave/recipes_core/call.hpp"
#include "control_groups.hpp"
#include "fence.hpp"
#include "kept_runs.hpp"
#include "run_files.hpp"
#include "run_output.hpp"

namespace conclave::scheduler {

/// What an agent's machine gives its runs.
struct ExecutorOptions {
  std::optional<ControlGroups> groups{};
  std::uint64_t output_limit = output_limit_default;  ///< of a run's output that is kept
  std::chrono::seconds keep{24 * 3600};               ///< how long the files of a run stay when it is over
};

/// Runs as real processes, each with a keeper (keeper.hpp) and a directory of its own under `state`. What goes on when the agent's
/// process begins is taken over: its keeper is known by number and start time. With `groups`, each is in a control group of its
/// own. What a run leaves behind stays for `keep`, the newest runs and never on the last tenth of the disk.
class ProcessExecutor final : public Executor {
 public:
  /// Takes the lock of the state directory and finds what was left there. Errors: io_error, already_exists (another agent).
  [[nodiscard]] static Result<std::unique_ptr<ProcessExecutor>> open(recipes::core::Store& store, std::filesystem::path state,
                                                                     ExecutorOptions options = {});
  ~ProcessExecutor() override;
  ProcessExecutor(const ProcessExecutor&) = delete;
  ProcessExecutor& operator=(const ProcessExecutor&) = delete;

  void listen(OnEnd on_end) override;
  [[nodiscard]] std::vector<RunId> runs() const override;
  [[nodiscard]] std::int64_t reserve(const RunId& run, std::int64_t now_ms) override;
  void start(const RunOrder& order) override;
  void stop(const RunId& run) override;
  [[nodiscard]] std::optional<RunState> state(const RunId& run) const override;
  void forget(const RunId& run) override;
  [[nodiscard]] Result<OutputPiece> read(const RunId& run, const std::string& file, std::uint64_t from,
                                         std::size_t most) const override;
  [[nodiscard]] milliseconds outlives_by(const RunId& run) const override;
  void live_until(Instant until) override { fence_->set(until); }

 private:
  struct Run {
    RunFiles files;
    ProcessMark keeper;
    milliseconds outlives_by{0};
    std::optional<RunState> end;
    bool is_told = false;
    bool is_forgotten = false;  ///< ends when its keeper did
  };
  ProcessExecutor(recipes::core::Store& store, std::filesystem::path state, int lock, std::unique_ptr<Fence> fence,
                  ExecutorOptions options);
  void find();
  void take_over(const RunId& id, const RunFiles& files);
  void tidy();
  void look_soon();
  void look();
  [[nodiscard]] Result<void> prepare(const RunOrder& order, const RunFiles& files) const;
  [[nodiscard]] Result<ProcessMark> spawn(const RunFiles& files) const;

  recipes::core::Store& store_;
  std::filesystem::path state_;
  int lock_;
  std::unique_ptr<Fence> fence_;
  ExecutorOptions options_;
  KeptRuns kept_;
  OnEnd on_end_;
  std::map<RunId, Run> runs_;
  std::shared_ptr<bool> lives_ = std::make_shared<bool>(true);
  bool looking_ = false;
};

}  // namespace conclave::scheduler
