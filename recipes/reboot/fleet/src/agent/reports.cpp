#include <utility>

#include "agent/core.hpp"
#include "probation.hpp"

namespace conclave::locksmith::fleet {

namespace {
/// Outlasts the lease of a dead machine, and two rounds of slow checks.
constexpr Duration report_timeout = std::chrono::minutes(2);
}  // namespace

Detached ReportGatherer::gather() {
  const auto kept = agent_.keep();
  const Call call{agent_.store().now() + report_timeout};
  if (const auto earlier = std::exchange(end_wait_, call.stop)) earlier->raise();
  std::string& slow_report = agent_.activity.slow_report;
  const auto on_wait = agent_.if_running([this, &slow_report](const std::string& name) {
    slow_report = "waiting for a fresh report from " + name + ", which has rebooted recently";
    agent_.status.tell();
  });
  Result<bool> reported = co_await await_reports(agent_.group, agent_.machine(), on_wait, call);
  if (reported.value_or(false) && !slow_report.empty())  // the other answers have aged during that wait
    reported =
        co_await await_reports(agent_.group, agent_.machine(), on_wait, Call{agent_.store().now() + report_timeout, call.stop});
  if (agent_.is_stopped() || end_wait_ != call.stop) co_return;
  end_wait_.reset();
  std::string missing = std::exchange(slow_report, {});
  if (missing.empty()) missing = "waiting for fresh reports from the machines that have rebooted recently";
  const bool has_failed = !reported && !call.stop->raised();
  if (has_failed && agent_.conditions.uses_slot()) co_return agent_.handle(happened::LookFailed{reported.error().message()});
  // Without a slot the machine does not depend on the cluster.
  agent_.conditions.look(has_failed || reported.value_or(false) ? "" : std::move(missing));
}

void ReportGatherer::review_wait() {
  if (!end_wait_ || !agent_.needs.local) return;
  // The Look is about to check the machine and the cluster anew.
  Now now = agent_.conditions.now();
  now.checked = true;
  const auto why = agent_.life.why_not(now);
  if (why && !may_be_due_to_drain(why->cause)) end_wait();
}

void ReportGatherer::end_wait() {
  if (const auto wait = end_wait_) wait->raise();
}

}  // namespace conclave::locksmith::fleet
