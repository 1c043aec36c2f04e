#include "run_wait.hpp"

#include <algorithm>
#include <utility>

#include "conclave/command_line/text.hpp"
#include "polling.hpp"
#include "report/diagnosis.hpp"

namespace conclave::locksmith::ctl {
namespace {

constexpr milliseconds run_answer_timeout = seconds(5);
/// How long all that is left to do after a failure may be blocked. Brief obstacles, such as a daemon's retry, fit into it.
constexpr milliseconds blocked_revert_timeout = seconds(20);

bool passes_with_outage(Errc code) {
  return code != Errc::permission_denied && code != Errc::unauthenticated && code != Errc::wrong_cluster && code != Errc::too_large;
}

}  // namespace

RunWait::RunWait(Session& session, Run run, GroupView group)
    : session_(session), run_(std::move(run)), group_(std::move(group)), status_(run_status({.run = run_}, group_)) {}

std::vector<report::RunPosition> RunWait::positions() const { return report::run_positions(run_, status_, group_, wall_now()); }

Result<RunWait::Read> RunWait::read(const std::stop_token& stop) {
  const Wait wait{session_.wait().timeout, stop};
  // A machine takes its slot before it begins, so the later read misses none that has begun since the earlier one.
  const Result<RunView> runs = session_.group().latest_run(wait);
  Result<GroupView> group = runs ? session_.group().status(wait) : fail(runs.error());
  if (!group) {
    if (!passes_with_outage(group.error().code)) return fail(group.error());
    if (!stop.stop_requested() && !std::exchange(is_in_outage_, true))
      complain("warning: cannot read the run, and will try again: " + group.error().message());
    return Read::outage;
  }
  if (std::exchange(is_in_outage_, false)) complain("the cluster responds again");
  Run latest = runs->run.value_or(Run{});
  if (latest.action != run_.action) return Read::replaced;
  run_ = std::move(latest);
  group_ = std::move(*group);
  status_ = run_status(*runs, group_);
  return Read::current;
}

Result<RunWait::End> RunWait::await_answers(const std::stop_token& stop) {
  const auto deadline = std::chrono::steady_clock::now() + run_answer_timeout;
  const auto is_willing = [](const RunStatus::Machine& one) { return one.progress != Progress::unseen && one.failure.empty(); };
  while (!stop.stop_requested()) {
    const Result<Read> found = read(stop);
    if (!found) return fail(found.error());
    if (*found == Read::replaced) return End::replaced;
    if (status_.state != RunState::running || std::ranges::all_of(status_.machines, is_willing)) return End::reached;
    const auto left = deadline - std::chrono::steady_clock::now();
    if (left.count() <= 0) return End::timed_out;
    sleep_for(std::min<std::chrono::steady_clock::duration>(poll_interval(group_), left), stop);
  }
  return End::interrupted;
}

Result<RunWait::End> RunWait::await_end(const std::stop_token& stop) {
  auto last_moved = std::chrono::steady_clock::now();
  for (; !stop.stop_requested(); sleep_for(poll_interval(group_), stop)) {
    const Result<Read> found = read(stop);
    if (!found) return fail(found.error());
    if (*found == Read::replaced) return End::replaced;
    const auto now = std::chrono::steady_clock::now();
    if (*found == Read::outage) {
      last_moved = now;
      continue;
    }
    const std::vector<report::RunPosition> all = positions();
    print_changes(all);
    if (status_.state == RunState::running || std::ranges::any_of(all, &report::RunPosition::is_moving))
      last_moved = now;
    else if (status_.state == RunState::succeeded || std::ranges::none_of(all, &report::RunPosition::is_busy))
      return End::reached;
    else if (now - last_moved >= blocked_revert_timeout)
      return End::timed_out;
  }
  return End::interrupted;
}

void RunWait::print_changes(const std::vector<report::RunPosition>& positions) {
  // Machines with the same news share a line, so a window that closes takes one line in a group of any size.
  std::vector<std::string> texts;
  std::map<std::string, std::vector<std::string>> names;
  for (const report::RunPosition& position : positions) {
    if (std::exchange(printed_[position.id], position.text) == position.text || position.text.empty()) continue;
    if (!names.contains(position.text)) texts.push_back(position.text);
    names[position.text].push_back(position.name);
  }
  for (const std::string& text : texts) {
    const std::string news = terminal::time_text(wall_now()) + "  " + report::names_text(names[text]) + ": " + text;
    if (session_.json())
      complain(news);  // standard output has only the object
    else
      print(terminal::clean(news) + "\n");
  }
}

}  // namespace conclave::locksmith::ctl
