#pragma once

#include <sys/types.h>

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "conclave/scheduler/executor.hpp"

/// What stands on an agent's disk about a run: a directory for each, which outlives the agent's process.
namespace conclave::scheduler {

/// A process, told from a later one with the same number.
struct ProcessMark {
  pid_t pid = 0;
  std::uint64_t started = 0;  ///< field 22 of /proc/PID/stat: ticks since the machine booted
  bool operator==(const ProcessMark&) const = default;
};
/// The process with this number, if there is one that is no zombie.
[[nodiscard]] std::optional<ProcessMark> mark_of(pid_t pid);
[[nodiscard]] inline bool is_alive(const ProcessMark& mark) { return mark_of(mark.pid) == mark; }

/// One run's directory.
struct RunFiles {
  std::filesystem::path directory;

  [[nodiscard]] std::filesystem::path order() const { return directory / "order.json"; }  ///< what to do
  [[nodiscard]] std::filesystem::path keeper() const { return directory / "keeper"; }     ///< the ProcessMark of its keeper
  [[nodiscard]] std::filesystem::path group() const { return directory / "group"; }    ///< names its control group, if it has one
  [[nodiscard]] std::filesystem::path end() const { return directory / "end.json"; }   ///< what came of it
  [[nodiscard]] std::filesystem::path output() const { return directory / "output"; }  ///< run_output.hpp
  [[nodiscard]] std::filesystem::path work() const { return directory / "work"; }      ///< where it runs if it names no other place
  /// Executor::reserve(): the boot id and the time. The keeper deletes it before it starts the command.
  [[nodiscard]] std::filesystem::path reservation() const { return directory.parent_path().parent_path() / "reserved" / directory.filename(); }
  /// Says, by its time, since when the run is over and reported, and its files are kept for people.
  [[nodiscard]] std::filesystem::path kept() const { return directory / "kept"; }
};
[[nodiscard]] std::string directory_name(const RunId& run);
[[nodiscard]] std::optional<RunId> run_of(const std::string& directory_name);

/// The runs under an agent's state directory whose keepers are alive. Needs no running agent.
[[nodiscard]] std::vector<RunId> live_runs(const std::filesystem::path& state);

[[nodiscard]] Result<void> write_whole(const std::filesystem::path& path, const std::string& text);
[[nodiscard]] std::optional<std::string> read_whole(const std::filesystem::path& path);
[[nodiscard]] std::optional<ProcessMark> read_mark(const std::filesystem::path& path);
[[nodiscard]] std::string to_text(const ProcessMark& mark);

[[nodiscard]] std::string to_json(const RunOrder& order);
[[nodiscard]] std::optional<RunOrder> order_from_json(const std::string& text);

}  // namespace conclave::scheduler
