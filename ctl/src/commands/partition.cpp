#include <absl/strings/str_join.h>
#include <signal.h>

#include <algorithm>
#include <cstdio>
#include <future>
#include <list>
#include <memory>

#include "commands.hpp"
#include "conclave/command_line/output.hpp"
#include "conclave/program/kept_command.hpp"
#include "conclave/recipes/partitions.hpp"
#include "held.hpp"

namespace conclave::ctl {
namespace {

using std::chrono::milliseconds;
using PartClock = std::chrono::steady_clock;

constexpr milliseconds part_poll_interval{50};
constexpr milliseconds part_restart_pause{1000};

struct PartitionFlags {
  TakeFlags take;
  std::vector<std::string> parts;
  std::uint16_t count = 0;
  std::string member_id;
};

using PartCommand = std::optional<program::KeptCommand>;

/// An owned part, and the command that works on it in a process group of its own.
class PartWorker {
 public:
  PartWorker(recipes::Part part, PartCommand command)
      : part_(std::move(part)), command_(std::move(command)), has_command_(command_.has_value()) {}
  PartWorker(const PartWorker&) = delete;
  PartWorker& operator=(const PartWorker&) = delete;

  [[nodiscard]] const recipes::Part& part() const { return part_; }

  /// SIGSTOP, because a command that ignored SIGTSTP would work on after the lease has expired.
  void suspend() { signal(SIGSTOP); }
  /// A command whose part was lost meanwhile must not run again.
  void resume() { signal(part_.is_held() ? SIGCONT : SIGKILL); }

  /// Stops the command in time. Returns true once the part can be given up.
  bool step(milliseconds grace, bool is_ending) {
    const auto now = PartClock::now();
    const milliseconds left = part_.certain_for();
    const bool must_stop = is_ending || part_.stop_token().stop_requested() || (has_command_ && left <= grace);
    if (const auto status = command_ ? command_->status() : std::nullopt) {
      command_->kill();  // whatever it has left in the background
      command_.reset();
      restart_at_ = now + part_restart_pause;
      if (!kill_at_)
        program::print_error("conclavectl", "the command for part '" + part_.name() + "' " + program::describe_exit(*status));
    }
    if (!command_) return must_stop || (restart_at_ && (kill_at_ || now >= *restart_at_));
    if (must_stop && !kill_at_) {
      kill_at_ = now + (left > milliseconds::zero() ? std::min(grace, left - 2 * part_poll_interval) : grace);
      signal(SIGTERM);
    }
    if (kill_at_ && now >= *kill_at_) signal(SIGKILL);
    return false;
  }

 private:
  void signal(int number) {
    if (command_) command_->signal(number);
  }

  recipes::Part part_;
  PartCommand command_;  ///< nothing: no command runs
  bool has_command_;
  std::optional<PartClock::time_point> kill_at_, restart_at_;
};

void print_part(const Session& session, const char* event, const recipes::Part& part) {
  if (session.json()) return print_json({{"event", event}, {"part", part.name()}, {"guard", guard_text(part.guard())}});
  std::printf("%s\t%s\t%s\n", event, part.name().c_str(), guard_text(part.guard()).c_str());
}

Result<PartCommand> start_part(const Session& session, const TakeFlags& flags, const recipes::Part& part) {
  if (flags.command.empty()) return print_part(session, "assigned", part), PartCommand();
  auto command = program::KeptCommand::start({.command = flags.command,
                                              .variables = {{"CONCLAVE_NAME", flags.name},
                                                            {"CONCLAVE_PART", part.name()},
                                                            {"CONCLAVE_TOKEN", to_string(part.token())},
                                                            {"CONCLAVE_GUARD", guard_text(part.guard())}},
                                              .input = program::null_device});
  if (!command) return fail(command.error());
  note_that_command_ran();
  return PartCommand(std::move(*command));
}

int show_partitions(const Session& session, const std::string& name, const std::vector<recipes::PartitionOwner>& owners) {
  Json members = Json::array();
  std::vector<std::vector<std::string>> rows = {{"OWNER", "LEASE", "COUNT", "PARTS"}};
  for (const auto& [member, parts] : owners) {
    members.push_back(to_json(member));
    members.back()["parts"] = parts;
    rows.push_back({member.key.empty() ? "(leaving)" : member.owner, to_string(member.lease), std::to_string(parts.size()),
                    absl::StrJoin(parts, ",")});
  }
  session.json() ? print_json({{"name", name}, {"members", std::move(members)}}) : print_table(rows);
  return exit_ok;
}

std::future<Result<recipes::Part>> ask_for_part(recipes::Partitions& group, const EventsPtr& events) {
  const auto promise = std::make_shared<std::promise<Result<recipes::Part>>>();
  group.next([promise, events](Result<recipes::Part> part) {
    promise->set_value(std::move(part));
    events->wake();
  });
  return promise->get_future();
}

int work_on_parts(const Session& session, const EventsPtr& events, const TakeFlags& flags, milliseconds grace,
                  recipes::Partitions& group) {
  std::list<PartWorker> workers;
  std::optional<int> code;
  auto next = ask_for_part(group, events);
  while (!code || !workers.empty()) {
    const int signal = events->next(workers.empty() ? for_long : part_poll_interval).number;
    if (signal == SIGTSTP) {
      for (PartWorker& worker : workers) worker.suspend();
      suspend();
      for (PartWorker& worker : workers) worker.resume();
    }
    if (asks_to_end(signal) && !code) code = exit_ok;
    if (!code && next.wait_for(milliseconds::zero()) == std::future_status::ready) {
      Result<recipes::Part> part = next.get();
      Result<PartCommand> command = part ? start_part(session, flags, *part) : fail(part.error());
      if (command) workers.emplace_back(std::move(*part), std::move(*command));
      if (command) next = ask_for_part(group, events);
      if (!command) code = report(command.error());
    }
    if (code) group.leave([](const Result<void>&) {}, {milliseconds::zero(), {}});  // or the parts would come back
    workers.remove_if([&](PartWorker& worker) {
      if (!worker.step(grace, code.has_value())) return false;
      if (flags.command.empty()) print_part(session, "revoked", worker.part());
      return true;
    });
    if (!command_line::flush_output()) code = exit_error;
  }
  return *code;
}

int run_partition(Session& session, PartitionFlags flags) {
  const auto times = times_of(flags.take);
  if (!times) return report(times.error());
  for (unsigned part = 0; part < flags.count; ++part) flags.parts.push_back(std::to_string(part));
  if (flags.parts.empty() && !flags.take.show) return usage_error("name the parts with --parts or --count");
  if (!flags.take.command.empty() && report_if_missing(flags.take.command.front())) return exit_not_found;
  const auto events = begin_waiting(session);
  session.follow_replacement();
  const recipes::PartitionOptions options{times->ttl, flags.take.owner, flags.take.note, times->grace + std::chrono::seconds(5),
                                          flags.member_id};
  recipes::Partitions group(session.client(), flags.take.name, std::move(flags.parts), options);
  const auto owners = group.status({session.timeout(), {}});
  if (!owners) return report(owners.error());
  if (flags.take.show) return show_partitions(session, flags.take.name, *owners);
  return work_on_parts(session, events, flags.take, times->grace, group);
}

}  // namespace

void add_partition(CLI::App& app, Run& run) {
  auto flags = std::make_shared<PartitionFlags>();
  CLI::App* partition = app.add_subcommand("partition", "Share named parts evenly with other members, and run a command for each");
  add_take_flags(*partition, flags->take, false);
  partition->get_option("--grace")->description(
      "Time between SIGTERM and SIGKILL for COMMAND when its part moves or is lost (default: a quarter of --ttl)");
  auto* parts = partition->add_option("--parts", flags->parts, "Names of the parts, the same for all members")
                    ->type_name("PART,...")
                    ->delimiter(',')
                    ->allow_extra_args(false);
  partition->add_option("--count", flags->count, "Use this many parts, named 0, 1, 2 and so on; at most 8192")->excludes(parts);
  partition
      ->add_option("--member-id", flags->member_id,
                   "Name that this member keeps across restarts, to replace its predecessor at once")
      ->type_name("NAME");
  partition->add_flag("--show", flags->take.show, "Print the members and their parts, and exit");
  partition->add_option("COMMAND", flags->take.command,
                        "Command to run, after --, for each part that this member owns, and again a second after it exits. Its "
                        "environment has CONCLAVE_PART, CONCLAVE_NAME, CONCLAVE_TOKEN and CONCLAVE_GUARD. Without a command, each "
                        "part is printed when it is assigned and revoked");
  partition->callback([flags, &run] { run = [flags](Session& session) { return run_partition(session, *flags); }; });
}

}  // namespace conclave::ctl
