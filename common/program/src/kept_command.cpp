#include "conclave/program/kept_command.hpp"

#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <string>
#include <string_view>
#include <utility>

#include "conclave/posix/read_file.hpp"
#include "conclave/posix/signals.hpp"
#include "spawn_parts.hpp"

namespace conclave::program {
namespace {

// The keeper writes ints to its pipe: the command's pid or a negative errno, and then each status of the command from waitpid().

void write_report(int pipe, int report) { [[maybe_unused]] const auto written = ::write(pipe, &report, sizeof report); }

/// As read(): zero once the keeper has exited.
::ssize_t read_report(int pipe, int& report) {
  ::ssize_t count = 0;
  while ((count = ::read(pipe, &report, sizeof report)) < 0 && errno == EINTR) {
  }
  return count;
}

/// The owner's session, and the one that the command itself may start, as `setsid COMMAND` does.
Sessions sessions_of(::pid_t command) { return {::getsid(0), command}; }

/// Replaces the name and the arguments that ps shows, so that whoever kills the owner by its name does not kill the keeper too.
void rename_keeper() {
  constexpr std::string_view name = "conclave-keeper";
  ::prctl(PR_SET_NAME, name.data());  // NOLINT(bugprone-suspicious-stringview-data-usage): a literal ends with a zero
  const std::string arguments = posix::read_file("/proc/self/cmdline").bytes;
  if (arguments.empty() || !arguments.starts_with(program_invocation_name)) return;  // the dynamic loader was run by hand
  std::fill_n(program_invocation_name, arguments.size(), '\0');
  name.copy(program_invocation_name, arguments.size() - 1);
}

/// The life of the keeper, with all signals blocked. It may allocate although the owner has threads, because the C library keeps
/// malloc() usable across fork(). It must use nothing else that locks.
[[noreturn]] void keep(const SpawnOptions& options, ::pid_t owner, int pipe) {
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
  ::prctl(PR_SET_PDEATHSIG, SIGCONT);  // the one signal that also wakes a stopped keeper
  ::signal(SIGCHLD, SIG_DFL);
  int number = ESRCH;
  const ::pid_t command = ::getppid() == owner ? spawn(options, &number).value_or(0) : 0;
  if (command == 0) {
    write_report(pipe, -number);
    ::_exit(1);
  }
  const Sessions sessions = sessions_of(command);
  // Outside of the owner's session, the keeper survives a kill of the process group, and has no effect on job control.
  ::setsid();
  rename_keeper();
  // A copy of the owner's sockets and pipes would hide from their other ends that the owner has closed them.
  pipe = ::dup2(pipe, 0);
  ::closefrom(1);
  write_report(pipe, command);

  ::sigset_t all;
  ::sigfillset(&all);
  while (::getppid() == owner) {
    ::siginfo_t info{};
    const int received = ::sigwaitinfo(&all, &info);
    const bool is_for_owner = received == SIGCHLD || (received > 0 && info.si_pid == command);
    int status = 0;
    for (::pid_t child = 0; received == SIGCHLD && (child = ::waitpid(-1, &status, WNOHANG | WUNTRACED)) > 0;)
      if (child == command) write_report(pipe, status);
    if (is_for_owner && ::getppid() == owner) ::kill(owner, received);
  }
  kill_descendants(::getpid(), sessions);
  ::_exit(0);
}

}  // namespace

Result<KeptCommand> KeptCommand::start(SpawnOptions options, int* error_number) {
  // If only the keeper is killed, the kernel kills the command, and the command's descendants pass to this process.
  options.die_with_parent = true;
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return cannot_run(options, errno, error_number);
  const ::pid_t owner = ::getpid();
  std::optional<posix::SignalsBlocked> blocked(std::in_place);
  const ::pid_t keeper = ::fork();
  if (keeper == 0) keep(options, owner, ends[1]);
  int report = keeper < 0 ? -errno : -ESRCH;
  blocked.reset();
  ::close(ends[1]);
  KeptCommand kept(std::max(keeper, 0), ends[0]);
  read_report(kept.reports_, report);
  ::fcntl(kept.reports_, F_SETFL, O_NONBLOCK);
  if (report < 0) return cannot_run(options, -report, error_number);
  kept.command_ = report;
  return kept;
}

KeptCommand::KeptCommand(KeptCommand&& other) noexcept
    : keeper_(std::exchange(other.keeper_, 0)),
      reports_(std::exchange(other.reports_, -1)),
      command_(other.command_),
      status_(other.status_),
      was_stopped_(other.was_stopped_) {}

KeptCommand::~KeptCommand() {
  if (reports_ < 0) return;
  if (!status() && command_ != 0) kill();
  if (keeper_ != 0) {
    ::kill(keeper_, SIGKILL);
    reap(keeper_);
  }
  ::close(reports_);
}

void KeptCommand::read_reports() {
  while (::waitpid(-1, nullptr, WNOHANG) > 0) {  // before the pipe is read, so that a keeper that is collected here counts as gone
  }
  int status = 0;
  ::ssize_t count = 0;
  while ((count = read_report(reports_, status)) > 0) {
    was_stopped_ = WIFSTOPPED(status);
    if (!was_stopped_ && !status_) status_ = status;
  }
  if (count < 0 || keeper_ == 0) return;
  reap(std::exchange(keeper_, 0));  // its children are ours only after its exit
  if (!status_) status_ = W_EXITCODE(0, SIGKILL);
}

std::optional<int> KeptCommand::status() {
  read_reports();
  return status_;
}

bool KeptCommand::was_stopped() {
  read_reports();
  // The command may have been continued since the report.
  const auto is_the_one = [&](const Descendant& process) { return process.pid == command_ && process.is_stopped; };
  return std::exchange(was_stopped_, false) && std::ranges::any_of(processes(), is_the_one);
}

std::vector<Descendant> KeptCommand::processes() {
  const ::pid_t first = subreaper();
  const std::vector<Descendant> all = descendants_of(first, sessions_of(command_));
  // The keeper may have been killed meanwhile.
  return subreaper() == first ? all : descendants_of(subreaper(), sessions_of(command_));
}

void KeptCommand::signal(int number) {
  const std::vector<Descendant> all = processes();  // before the signal: what the command then starts to clean up is not meant
  if (!status_) ::kill(command_, number);           // also where /proc is not mounted
  for (const Descendant& process : all)
    if (process.pid != command_) ::kill(process.pid, number);
}

void KeptCommand::kill() { kill_descendants(subreaper(), sessions_of(command_)); }

::pid_t KeptCommand::subreaper() {
  read_reports();
  return keeper_ != 0 ? keeper_ : ::getpid();
}

}  // namespace conclave::program
