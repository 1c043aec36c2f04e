#include "keeper.hpp"

#include <fcntl.h>
#include <poll.h>
#include <pwd.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <sstream>

#include "conclave/posix/signals.hpp"
#include "conclave/program/descendants.hpp"
#include "conclave/program/process.hpp"
#include "conclave/scheduler_core/lost_runs.hpp"
#include "control_groups.hpp"
#include "fence.hpp"
#include "run_files.hpp"
#include "run_output.hpp"

namespace conclave::scheduler {
namespace {

constexpr int look_every_ms = 20;
constexpr Duration weigh_every = milliseconds(200);
constexpr const char* fenced = "the agent lost its lease";
std::string too_much_memory(std::uint64_t mib) { return "the run exceeded its " + std::to_string(mib) + " MiB of memory"; }

volatile std::sig_atomic_t asked_to_stop = 0;
void on_term(int) { asked_to_stop = 1; }

std::int64_t wall_ms() {
  return std::chrono::duration_cast<milliseconds>(std::chrono::system_clock::now().time_since_epoch()).count();
}

std::filesystem::path proc_of(pid_t pid) { return std::filesystem::path("/proc") / std::to_string(pid); }

/// The sum of two fields of a file in /proc that has lines of the form "NAME: SIZE kB". Zero if the file cannot be read.
std::uint64_t sum_bytes(const std::filesystem::path& file, std::string_view resident, std::string_view swapped) {
  std::istringstream lines(read_whole(file).value_or(""));
  std::uint64_t sum = 0;
  for (std::string line; std::getline(lines, line);)
    if (line.starts_with(resident) || line.starts_with(swapped))
      sum += std::strtoull(&line[line.find(':') + 1], nullptr, 10) << 10U;
  return sum;
}

/// Counts a shared page for every process that maps it. Swap counts too, or a run could grow without limit while memory is scarce.
std::uint64_t mapped_bytes(pid_t pid) { return sum_bytes(proc_of(pid) / "status", "VmRSS:", "VmSwap:"); }

/// The proportional set size, which divides shared pages among their processes. It is slow: the kernel walks all pages.
std::uint64_t own_bytes(pid_t pid) {
  const std::uint64_t bytes = sum_bytes(proc_of(pid) / "smaps_rollup", "Pss:", "SwapPss:");
  return bytes != 0 ? bytes : mapped_bytes(pid);
}

/// Whether all descendants of this process together use more than `bytes`. Memory that is only reserved does not count.
bool children_use_more_than(std::uint64_t bytes) {
  const auto all = program::descendants_of(getpid());
  std::uint64_t used = 0;
  for (const auto& process : all) used += mapped_bytes(process.pid);
  if (used <= bytes) return false;
  used = 0;
  for (const auto& process : all) used += own_bytes(process.pid);
  return used > bytes;
}

/// cron's PATH, followed by this program's directory, so that a job can run conclave-scheduler.
std::string search_path() {
  const std::string usual = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
  std::error_code failed;
  const std::string own = std::filesystem::read_symlink("/proc/self/exe", failed).parent_path().string();
  return own.empty() || (":" + usual + ":").find(":" + own + ":") != std::string::npos ? usual : usual + ":" + own;
}

/// The environment of a run: cron's defaults, overridden by the spec's variables and then by the agent's.
std::map<std::string, std::string> environment_of(const RunOrder& order) {
  std::map<std::string, std::string> variables{{"PATH", search_path()}, {"LANG", "C.UTF-8"}, {"SHELL", "/bin/sh"}, {"HOME", "/"}};
  if (const passwd* const user = getpwuid(geteuid())) {
    variables["USER"] = variables["LOGNAME"] = user->pw_name;
    variables["HOME"] = user->pw_dir;
  }
  for (const auto& [name, value] : order.spec.env) variables[name] = value;
  for (const auto& [name, value] : order.env) variables[name] = value;
  return variables;
}

/// What the command writes.
class Output {
 public:
  Output(int source, const std::filesystem::path& path, std::uint64_t limit) : source_(source), file_(path, limit) {}
  [[nodiscard]] int source() const { return source_; }
  [[nodiscard]] const OutputFile& file() const { return file_; }
  /// What is there; false at its end.
  bool take() {
    char bytes[65536];
    while (true) {
      const ssize_t count = read(source_, bytes, sizeof bytes);
      if (count < 0) return errno == EAGAIN || errno == EINTR;
      if (count == 0) return false;
      file_.add(std::string_view(bytes, static_cast<std::size_t>(count)));
    }
  }

 private:
  int source_;
  OutputFile file_;
};

struct Places {
  std::filesystem::path directory;
  std::filesystem::path group;  ///< empty: none
};

/// `why` gets the errno if the command cannot be started.
Result<pid_t> start_command(const RunOrder& order, const Places& places, int output, int& why) {
  const auto variables = environment_of(order);
  const auto prepare = [&] {  // may allocate, because the keeper has one thread
    const rlimit no_core{0, 0};
    setrlimit(RLIMIT_CORE, &no_core);
    setenv("PATH", variables.at("PATH").c_str(), 1);  // where the command itself is looked for
    const bool is_ready = (places.group.empty() || enter_group(places.group)) && chdir(places.directory.c_str()) == 0;
    return is_ready ? 0 : errno != 0 ? errno : EIO;
  };
  return program::spawn({.command = order.spec.command,
                         .variables = variables,
                         .inherit_environment = false,
                         .input = program::null_device,
                         .output = output,
                         .errors = output,
                         .group = program::ProcessGroup::own_session,
                         .die_with_parent = true,
                         .before_exec = prepare},
                        &why);
}

/// One that has just ended still counts, for it may have left others that the list did not have yet.
bool has_left_others(pid_t command) {
  std::vector<pid_t> others = program::children_of(getpid());
  std::erase(others, command);
  for (const pid_t other : others) waitpid(other, nullptr, WNOHANG);
  return !others.empty();
}

/// Everything the command left behind is ours, because we are the subreaper: kill until there is nothing.
void kill_all(pid_t command, const std::filesystem::path& group) {
  if (!group.empty()) kill_group(group);
  kill(-command, SIGKILL);
  program::kill_descendants(getpid());
  while (waitpid(-1, nullptr, WNOHANG) > 0) {
  }
}

/// Why a run was asked to end, or ended by force.
enum class Cause : std::uint8_t { none, stop, timeout, fence, memory };

class RunWatch {
 public:
  RunWatch(pid_t command, const Spec& spec, const Fence& fence, bool weighs)
      : command_(command),
        fence_(fence),
        outlive_(outlive_of(spec)),
        grace_(milliseconds(static_cast<std::int64_t>(spec.grace_ms))),
        timeout_(spec.timeout_ms == 0 ? Instant::max() : Fence::now() + milliseconds(static_cast<std::int64_t>(spec.timeout_ms))),
        memory_bytes_(weighs ? spec.resources.memory_mib << 20U : 0) {
    record.started_ms = wall_ms();
  }
  /// False when it is over. The command is left unreaped, so that its number is nobody else's until its group was killed.
  bool look() {
    siginfo_t info{};
    if (waitid(P_PID, static_cast<id_t>(command_), &info, WEXITED | WNOHANG | WNOWAIT) == 0 && info.si_pid == command_) {
      if (info.si_code == CLD_EXITED)
        record.exit_code = info.si_status;
      else
        record.signal = info.si_status;
      judge();
      return false;
    }
    const Instant now = Fence::now();
    if (now >= fence_.until() + outlive_) return end(Cause::fence);
    if (uses_too_much(now)) return end(Cause::memory);
    if (now >= kill_at_) return end(cause_);
    if (asked_to_stop != 0)
      ask(Cause::stop, now);
    else if (now >= timeout_)
      ask(Cause::timeout, now);
    return true;
  }

  RunRecord record;

 private:
  void ask(Cause cause, Instant now) {
    if (cause_ != Cause::none) return;
    cause_ = cause;
    kill_at_ = now + grace_;
    kill(-command_, SIGTERM);
  }
  bool end(Cause cause) {
    cause_ = cause;
    judge();
    return false;
  }
  bool uses_too_much(Instant now) {
    if (memory_bytes_ == 0 || now < weigh_at_) return false;
    weigh_at_ = now + weigh_every;
    return children_use_more_than(memory_bytes_);
  }
  void judge() {
    const bool was_stopped = cause_ == Cause::stop || cause_ == Cause::fence || (cause_ != Cause::memory && asked_to_stop != 0);
    record.phase = was_stopped ? Phase::lost : Phase::failed;
    if (cause_ == Cause::none && !was_stopped && record.exit_code == 0) record.phase = Phase::succeeded;
    if (record.phase == Phase::succeeded) return;
    if (was_stopped)
      record.reason = cause_ == Cause::fence ? fenced : "the run was stopped on request";
    else if (cause_ == Cause::timeout)
      record.reason = "the run exceeded its time limit";
    else if (cause_ == Cause::memory)
      record.reason = too_much_memory(memory_bytes_ >> 20U);
    else
      record.reason = record.exit_code ? "exit code " + std::to_string(*record.exit_code)
                                       : "signal " + std::to_string(record.signal.value_or(0));
  }

  pid_t command_;
  const Fence& fence_;
  Duration outlive_;
  Duration grace_;
  Instant timeout_;
  std::uint64_t memory_bytes_;  ///< zero: not watched here
  Cause cause_ = Cause::none;
  Instant kill_at_ = Instant::max();
  Instant weigh_at_{};
};

RunRecord watch(pid_t command, Output& output, const Fence& fence, const Spec& spec, const std::filesystem::path& group) {
  RunWatch run(command, spec, fence, group.empty() || !limits_memory(group));
  bool is_open = true;
  const auto listen = [&] {
    pollfd source{output.source(), POLLIN, 0};
    poll(&source, is_open ? 1 : 0, look_every_ms);
    if (is_open) is_open = output.take();
  };
  do listen();
  while (run.look());
  // What tells of a failure is mostly `mail`, which delivers in the background.
  const Instant patience = Fence::now() + milliseconds(static_cast<std::int64_t>(spec.grace_ms));
  const bool lingers = run.record.phase == Phase::succeeded && spec.env.contains("CONCLAVE_FAILED_JOB");
  while (lingers && asked_to_stop == 0 && Fence::now() < std::min(patience, fence.until()) && has_left_others(command)) listen();
  kill_all(command, group);
  if (is_open) output.take();
  run.record.ended_ms = wall_ms();
  output.file().fill(run.record);
  return run.record;
}

RunRecord not_started(const std::string& why) {
  RunRecord record;
  record.phase = Phase::failed;
  record.started_ms = record.ended_ms = wall_ms();
  record.reason = why;
  return record;
}

RunRecord run(const RunOrder& order, const RunFiles& files, const Fence& fence, std::uint64_t output_limit) {
  int output[2];
  if (pipe2(output, O_CLOEXEC) != 0) return not_started(std::strerror(errno));
  const Places places{order.spec.directory.empty() ? files.work() : std::filesystem::path(order.spec.directory),
                      read_whole(files.group()).value_or("")};
  int why = 0;
  const auto command = start_command(order, places, output[1], why);
  close(output[1]);
  if (!command)
    return not_started(order.spec.command.front() + " in " + places.directory.string() +
                       " cannot be started: " + std::strerror(why));
  fcntl(output[0], F_SETFL, O_NONBLOCK);
  Output kept(output[0], files.output(), output_limit);
  RunRecord record = watch(*command, kept, fence, order.spec, places.group);
  if (places.group.empty()) return record;
  if (record.phase == Phase::failed && ran_out_of_memory(places.group))
    record.reason = too_much_memory(order.spec.resources.memory_mib);
  remove_group(places.group);
  return record;
}

}  // namespace

int keep(const std::vector<std::string>& words) {
  if (words.size() != 3) return 2;
  const RunFiles files{words[0]};
  struct sigaction action {};
  action.sa_handler = on_term;
  sigaction(SIGTERM, &action, nullptr);
  signal(SIGPIPE, SIG_IGN);
  signal(SIGCHLD, SIG_DFL);
  posix::unblock_all_signals();
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  const auto fence = Fence::open(words[1]);
  const auto text = read_whole(files.order());
  const auto order = text ? order_from_json(*text) : std::nullopt;
  const auto mark = mark_of(getpid());
  if (!fence || !order || !mark) return 1;
  // From here on the agent finds us. If it has given the directory up before, there is none to write to, and nothing is started.
  if (!write_whole(files.keeper(), to_text(*mark))) return 1;
  const bool is_withdrawn = !std::filesystem::exists(files.order());
  const bool may_start = !is_withdrawn && Fence::now() < (*fence)->until();
  if (may_start && unlink(files.reservation().c_str()) != 0 && errno != ENOENT) return 1;
  RunRecord end = may_start ? run(*order, files, **fence, std::strtoull(words[2].c_str(), nullptr, 10))
                            : not_started(is_withdrawn ? "the run was not started" : fenced);
  if (!may_start) end.phase = Phase::lost;
  end.never_started = !may_start;
  return write_whole(files.end(), to_json(end)) ? 0 : 1;
}

}  // namespace conclave::scheduler
