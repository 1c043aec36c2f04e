#include "conclave/scheduler_http/answers.hpp"
#include "parts.hpp"

namespace conclave::scheduler::api {

void Service::Parts::schedules(const AskPtr& ask) {
  if (const auto trouble = check_parameters(ask->head(), {})) return refuse(ask, *trouble);
  synced(ask, [ask](Parts& self) {
    const Live& live = self.watcher->live();
    self.reply(ask, {.status = 200, .body = schedules_json(live.picture(), live.revision(), self.options.zones, self.now_ms())});
  });
}

void Service::Parts::show_schedule(const AskPtr& ask) {
  if (const auto trouble = check_parameters(ask->head(), {})) return refuse(ask, *trouble);
  if (!is_named(ask, "schedule")) return;
  synced(ask, [ask](Parts& self) {
    const Picture& picture = self.watcher->live().picture();
    const std::string name = ask->part("schedule");
    if (!picture.schedules.contains(name))
      return self.refuse(ask, trouble_of(Error{Errc::key_not_found, "schedule '" + name + "' not found"}));
    self.reply(ask, {.status = 200, .body = schedule_json(summarize(picture, name, self.options.zones, self.now_ms()))});
  });
}

void Service::Parts::pause_schedule(const AskPtr& ask, const std::string& body) { change_schedule(ask, body, PauseSchedule{}); }

void Service::Parts::resume_schedule(const AskPtr& ask, const std::string& body) { change_schedule(ask, body, ResumeSchedule{}); }

void Service::Parts::run_schedule(const AskPtr& ask, const std::string& body) {
  // A client that sends the header would repeat the call in the belief that this starts no second run.
  if (ask->head().fields.find("Idempotency-Key") != nullptr)
    return refuse(ask, {400, "invalid", "Idempotency-Key", "is not supported here; each call starts a new run", false});
  change_schedule(ask, body, RunSchedule{});
}

void Service::Parts::change_schedule(const AskPtr& ask, const std::string& body, ScheduleRequest request) {
  if (!is_named(ask, "schedule")) return;
  if (const auto trouble = check_empty(body)) return refuse(ask, *trouble);
  const bool is_run = std::holds_alternative<RunSchedule>(request);
  on_board<ScheduleOutcome>(
      ask,
      [board = board(), name = ask->part("schedule"), request = std::move(request),
       zones = options.zones](recipes::core::Call call) { return board.change_schedule(name, request, zones, std::move(call)); },
      [ask, is_run](Parts& self, const ScheduleOutcome& outcome) {
        if (!is_run || !outcome.change || !outcome.change->run)
          return self.reply(ask, {.status = 200, .body = changed_json(outcome.change ? 1 : 0)});
        const std::string& job = outcome.change->run->id;
        http::Reply reply{.status = 201, .body = run_started_json(job, outcome.waits_for)};
        reply.fields.add("Location", "/v1/jobs/" + job);
        self.reply(ask, std::move(reply));
      });
}

}  // namespace conclave::scheduler::api
