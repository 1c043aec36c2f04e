#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "conclave/base/ids.hpp"
#include "conclave/base/time.hpp"
#include "conclave/scheduler_core/log_tail.hpp"
#include "conclave/scheduler_core/records.hpp"

namespace conclave::scheduler {

/// One epoch of a job.
struct RunId {
  std::string job;
  std::uint64_t epoch = 0;
  auto operator<=>(const RunId&) const = default;
};

struct RunOrder {
  RunId id;
  Spec spec;
  std::map<std::string, std::string> env;  ///< beside the spec's: what the run may want to know of itself
};

/// How a run stands. `phase` running while it goes on; succeeded, failed or lost at its end.
using RunState = RunRecord;

/// What carries out runs on this machine: processes, or the simulation's. On the agent's thread; callbacks come from no call.
class Executor {
 public:
  using OnEnd = std::function<void(const RunId&, const RunState&)>;

  virtual ~Executor() = default;
  /// Who is told of ends, once each; also of those that came while nobody listened.
  virtual void listen(OnEnd on_end) = 0;
  /// What goes on or has ended and was not forgotten, also from before this process.
  [[nodiscard]] virtual std::vector<RunId> runs() const = 0;
  /// Called before a run is accepted. Returns the `now_ms` of the first call since which the run's command has surely not started
  /// here, also if another process made that call. An executor that keeps nothing can only vouch for the present.
  [[nodiscard]] virtual std::int64_t reserve(const RunId& /*run*/, std::int64_t now_ms) { return now_ms; }
  /// Its end is told, also if it could not be started.
  virtual void start(const RunOrder& order) = 0;
  /// Asks it to end, and forces it soon after; its end is told as usual, as lost if it came from this.
  virtual void stop(const RunId& run) = 0;
  [[nodiscard]] virtual std::optional<RunState> state(const RunId& run) const = 0;
  /// It was reported, or nobody wants to know. What still goes on is ended.
  virtual void forget(const RunId& run) = 0;
  /// Some bytes of a run's output, or of a file that it wrote, named from where it ran. Also when it was forgotten, for as long as
  /// its files are there. Errors: key_not_found, and why a file cannot be read.
  [[nodiscard]] virtual Result<OutputPiece> read(const RunId& run, const std::string& file, std::uint64_t from,
                                                 std::size_t most) const {
    (void)run, (void)file, (void)from, (void)most;
    return fail(Errc::key_not_found, "this agent does not store job files");
  }
  /// outlive_of() the run's spec; zero for an unknown run.
  [[nodiscard]] virtual milliseconds outlives_by(const RunId& /*run*/) const { return milliseconds(0); }
  /// Whatever happens to this process, no run goes on after `until` of Store::now(), plus its outlives_by(), unless this is called
  /// again.
  virtual void live_until(Instant until) = 0;
};

}  // namespace conclave::scheduler
