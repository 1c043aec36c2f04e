#include <absl/strings/match.h>
#include <toml++/toml.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <fstream>
#include <iostream>
#include <nlohmann/json.hpp>
#include <sstream>

#include "conclave/base/text.hpp"
#include "conclave/program/input.hpp"
#include "conclave/recipes_core/place.hpp"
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

std::string name_of_file(const std::string& path) { return path == "-" ? "standard input" : path; }

Result<std::string> bytes_of(const std::string& path) {
  constexpr std::size_t file_bytes_max = std::size_t{64} << 20U;
  auto bytes = program::read_input(path, file_bytes_max);
  if (!bytes) return fail(Errc::invalid_argument, bytes.error().context);
  return bytes;
}

Result<std::string> json_of_toml(const std::string& text) {
  try {
    std::ostringstream out;
    out << toml::json_formatter{toml::parse(text)};
    return out.str();
  } catch (const toml::parse_error& error) {
    return fail(Errc::malformed, "line " + std::to_string(error.source().begin.line) + ": " + std::string(error.description()));
  }
}

/// Returns a job file as JSON, converting a FILE.toml. "-" is JSON on standard input. Errors name the file and the line.
Result<std::string> read_job_file(const std::string& path) {
  const auto bytes = bytes_of(path);
  if (!bytes) return bytes;
  auto text = decode_text(*bytes, name_of_file(path));
  if (!text || !absl::EndsWithIgnoreCase(path, ".toml")) return text;
  auto json = json_of_toml(*text);
  if (!json) return fail(json.error().code, name_of_file(path) + ": " + json.error().context);
  return json;
}

Result<Submission> submission_of(const SubmitFlags& flags) {
  const auto wanted = flags.job.to_json();
  if (!wanted) return fail(wanted.error());
  const std::string job = wanted->dump(-1, ' ', false, json::error_handler_t::replace);
  if (flags.file.empty()) return parse_submission(job);
  const auto file = read_job_file(flags.file);
  if (!file) return fail(file.error());
  auto submission = parse_submission(*file, job);
  if (submission) return submission;
  std::string what = submission.error().context;
  if (const std::string subject = "the submission: "; what.starts_with(subject)) what.erase(0, subject.size());
  return fail(submission.error().code, name_of_file(flags.file) + ": " + what);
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

int submit(const GlobalFlags& global, const SubmitFlags& flags) {
  auto submission = submission_of(flags);
  if (!submission) return report(submission.error());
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
  return flags.wait ? await_outcome(*session, submitted->specs) : exit_ok;
}

}  // namespace

void add_submit(CLI::App& app, Verb& verb) {
  auto* const command = app.add_subcommand("submit", "Submit jobs from flags or from a file, and print their names")->group("Jobs");
  command->footer(
      "Examples:\n"
      "  conclave-scheduler submit --wait --id report -- sh -c 'echo 1204 rows'\n"
      "  conclave-scheduler submit --id sweep --array 10 --label disk=ssd -- ./simulate\n"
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
