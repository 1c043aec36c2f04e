#include "schedule_apply.hpp"

#include <absl/strings/str_cat.h>

#include <nlohmann/json.hpp>
#include <set>

#include "conclave/command_line/output.hpp"
#include "conclave/command_line/text.hpp"
#include "conclave/scheduler_core/schedule_definition.hpp"
#include "job_file.hpp"
#include "verbs.hpp"

namespace conclave::scheduler {
namespace {

using recipes::core::Call;

struct ApplyPlan {
  std::vector<const ScheduleDefinition*> to_save;
  std::vector<std::string> added;
  std::map<std::string, std::vector<std::string>> changed;
  std::vector<std::string> unchanged;
  std::set<std::string> removed;
  std::set<std::string> kept;  ///< although the file does not have them
};

Result<ApplyPlan> plan_apply(const Picture& picture, const std::vector<ScheduleDefinition>& wanted, bool prunes,
                             std::int64_t now_ms) {
  ApplyPlan plan;
  std::set<std::string>& others = prunes ? plan.removed : plan.kept;
  for (const auto& [name, row] : picture.schedules) others.insert(name);
  for (const ScheduleDefinition& one : wanted) {
    if (others.erase(one.name) == 0) {
      plan.added.push_back(one.name);
    } else if (auto changes = definition_changes(picture.schedules.at(one.name).record, one.record); !changes.empty()) {
      plan.changed[one.name] = std::move(changes);
    } else {
      plan.unchanged.push_back(one.name);
      continue;
    }
    if (const auto trial = decide(picture, one.name, AddSchedule{one.record, true}, zone_of, now_ms); !trial)
      return fail(Errc::invalid_argument, one.path + trial.error().context);
    plan.to_save.push_back(&one);
  }
  return plan;
}

Result<void> write_plan(const Session& session, const ApplyPlan& plan) {
  std::size_t done = 0;
  const auto interrupted = [&](const std::string& name, const Error& error) {
    print_notice(absl::StrCat("stopped at schedule '", name, "' after ", done, " of ", plan.removed.size() + plan.to_save.size(),
                              " changes; apply the file again to finish"));
    return fail(error);
  };
  // Removals come first, so that a renamed schedule is never due under both names.
  for (const std::string& name : plan.removed) {
    const auto removed = session.wait_for<bool>([&](Call call) { return session.board().remove_schedule(name, std::move(call)); });
    if (!removed) return interrupted(name, removed.error());
    ++done;
  }
  for (const ScheduleDefinition* const one : plan.to_save) {
    const auto saved = session.wait_for<ScheduleOutcome>([&](Call call) {
      return session.board().change_schedule(one->name, AddSchedule{one->record, true}, zone_of, std::move(call));
    });
    if (!saved) return interrupted(one->name, saved.error());
    ++done;
  }
  return {};
}

std::string plan_text(const ApplyPlan& plan, bool is_dry_run) {
  std::string text;
  const auto add_line = [&](const std::string& line) { text += terminal::clean(line) + "\n"; };
  for (const std::string& name : plan.added) add_line("add " + name);
  for (const auto& [name, changes] : plan.changed) {
    add_line("change " + name);
    for (const std::string& change : changes) add_line("  " + change);
  }
  for (const std::string& name : plan.removed) add_line("remove " + name);
  for (const std::string& name : plan.kept) add_line("keep " + name + ": not in the file; --prune removes it");
  return absl::StrCat(text, plan.added.size(), " added, ", plan.changed.size(), " changed, ", plan.removed.size(), " removed, ",
                      plan.unchanged.size(), " unchanged", is_dry_run ? " (dry run: nothing was written)\n" : "\n");
}

std::string plan_json(const ApplyPlan& plan, bool is_dry_run) {
  const nlohmann::json object{{"added", plan.added}, {"changed", plan.changed},     {"removed", plan.removed},
                              {"kept", plan.kept},   {"unchanged", plan.unchanged}, {"dry_run", is_dry_run}};
  return object.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
}

}  // namespace

Result<std::vector<std::string>> apply_schedules(const Session& session, const ApplyFlags& flags, bool as_json) {
  const auto file = JobFile::read(flags.file);
  if (!file) return fail(file.error());
  const auto wanted = parse_schedules(file->json(), zone_of);
  if (!wanted) return fail(file->locate(wanted.error()));
  const auto picture = session.look();
  if (!picture) return fail(picture.error());
  const auto plan = plan_apply(*picture, *wanted, flags.prune, session.base().hub->store().wall_millis());
  if (!plan) return fail(file->locate(plan.error()));
  std::vector<std::string> saved;
  if (!flags.dry_run) {
    if (const auto written = write_plan(session, *plan); !written) return fail(written.error());
    for (const ScheduleDefinition* const one : plan->to_save) saved.push_back(one->name);
  }
  command_line::write_output(as_json ? plan_json(*plan, flags.dry_run) : plan_text(*plan, flags.dry_run));
  return saved;
}

}  // namespace conclave::scheduler
