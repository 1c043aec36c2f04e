#include <algorithm>
#include <cstdio>
#include <nlohmann/json.hpp>

#include "conclave/recipes_core/place.hpp"
#include "conclave/scheduler_core/placement.hpp"
#include "job_file.hpp"
#include "outcome.hpp"
#include "spec_flags.hpp"
#include "verbs.hpp"

namespace conclave::scheduler {
namespace {

using nlohmann::json;
using recipes::core::Call;

struct SubmitFlags {
  std::string file;
  SpecFlags job;
  bool wait = false;
};

Result<Submission> submission_of(const SubmitFlags& flags) {
  const auto wanted = flags.job.to_json();
  if (!wanted) return fail(wanted.error());
  const std::string job = wanted->dump(-1, ' ', false, json::error_handler_t::replace);
  if (flags.file.empty()) return parse_submission(job);
  const auto file = JobFile::read(flags.file);
  if (!file) return fail(file.error());
  auto submission = parse_submission(file->json(), job);
  if (!submission) return fail(file->locate(submission.error()));
  return submission;
}

/// Without this warning, a job that no scheduler will assign looks like any other pending job.
void warn_if_no_leader(const Session& session, const std::string& name) {
  const auto places = session.wait_for<Reply>([&](Call call) {
    return recipes::core::execute(session.base().hub->store(),
                                  recipes::core::newest(recipes::core::count_of(session.keys().election())), std::move(call));
  });
  const auto* range = places ? std::get_if<RangeResult>(&places->body) : nullptr;
  if (range != nullptr && range->count == 0)
    std::fprintf(stderr, "conclave-scheduler: scheduler '%s' is not running; the jobs stay pending until it starts\n",
                 name.c_str());
}

/// A label may be mistyped, or its agent may come later.
void warn_of_missing_agents(const Session& session, const Submission& submission) {
  if (std::ranges::all_of(submission.specs, [](const Spec& spec) { return spec.labels.empty() && !spec.everywhere; })) return;
  const auto picture = session.wait_for<Picture>([&](Call call) { return session.board().look_at_agents(std::move(call)); });
  if (!picture) return;
  for (const Spec& spec : submission.specs)
    if (const std::string why = why_no_agent(*picture, spec); !why.empty())
      return print_notice(why + "; the job waits until an agent can take it");
}

int submit(const GlobalFlags& global, const SubmitFlags& flags) {
  auto submission = submission_of(flags);
  if (!submission) return report(submission.error());
  for (Spec& spec : submission->specs)
    if (const auto good = flags.job.interpret_command(spec); !good) return report(good.error());
  auto session = Session::open(global, "submit");
  if (!session) return report(session.error());
  const auto submitted =
      session->wait_for<Board::Submitted>([&](Call call) { return session->board().submit(*submission, std::move(call)); });
  if (!submitted) return report(submitted.error());
  if (global.json)
    std::printf("%s\n", json{{"jobs", submitted->specs}, {"new", submitted->is_new}}.dump().c_str());
  else
    for (const std::string& id : submitted->specs) std::printf("%s\n", id.c_str());
  std::fflush(stdout);
  if (!submitted->is_new && !global.json)
    std::fprintf(stderr, "conclave-scheduler: these jobs were already submitted with this idempotency key\n");
  warn_if_no_leader(*session, global.scheduler);
  warn_of_missing_agents(*session, *submission);
  return flags.wait ? await_outcome(*session, submitted->specs) : exit_ok;
}

}  // namespace

void add_submit(CLI::App& app, Verb& verb) {
  auto* const command = app.add_subcommand("submit", "Submit jobs from flags or from a file, and print their names")->group("Jobs");
  command->footer(
      "Examples:\n"
      "  conclave-scheduler submit --wait --id report -- 'echo 1204 rows'\n"
      "  conclave-scheduler submit --wait --everywhere -- 'df -h / | tail -1'\n"
      "  conclave-scheduler submit --id sweep --array 10 --label disk=ssd -- /opt/simulate\n"
      "  conclave-scheduler submit -f jobs.toml --priority 80");
  const auto flags = std::make_shared<SubmitFlags>();
  command
      ->add_option("-f,--file", flags->file,
                   "Read jobs from a .json or .toml file, or - for JSON on standard input; other flags apply to every job")
      ->type_name("FILE");
  command->add_flag("--wait", flags->wait, "Wait until the jobs finish, then exit with the exit code of the first that failed");
  flags->job.add_to(*command);
  command->callback([flags, &verb] { verb = [flags](const GlobalFlags& global) { return submit(global, *flags); }; });
}

}  // namespace conclave::scheduler
