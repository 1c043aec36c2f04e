#include "conclave/recipes/update.hpp"

#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <memory>

#include "commands.hpp"
#include "conclave/program/process.hpp"
#include "held.hpp"

namespace conclave::ctl {
namespace {

struct UpdateFlags {
  std::string key;
  std::vector<std::string> guards, command;
  std::chrono::milliseconds wait = std::chrono::minutes(1);
};

/// Runs the command with `present` as its input. The value is not in a pipe, so the command need not read it.
Result<program::Finished> run_filter(const UpdateFlags& flags, const std::optional<KeyValue>& present) {
  const std::string input = present ? present->value : std::string();
  const int file = ::memfd_create("value", MFD_CLOEXEC);
  if (file < 0 || ::pwrite(file, input.data(), input.size(), 0) != static_cast<::ssize_t>(input.size()))
    return fail(Errc::io_error, std::string("cannot pass the value to the command: ") + std::strerror(errno));
  auto finished = program::run({.command = flags.command,
                                .variables = {{"CONCLAVE_KEY_VERSION", std::to_string(present ? present->version : 0)}},
                                .input = file},
                               {.timeout = std::max(flags.wait, std::chrono::milliseconds(1000)),
                                .capture_bytes_max = value_bytes_max,
                                .with_keeper = true});
  ::close(file);
  if (finished || finished.error().code != Errc::io_error) note_that_command_ran();
  if (finished) return finished;
  return fail(finished.error().code == Errc::timeout ? recipes::timed_out : finished.error().code, finished.error().context);
}

int run_update(Session& session, const UpdateFlags& flags) {
  if (report_if_missing(flags.command.front())) return exit_not_found;
  recipes::Update change{{flags.key}, {}};
  for (const std::string& text : flags.guards) {
    const auto guard = parse_guard(text);
    if (!guard) return report(guard.error());
    change.guards.push_back(*guard);
  }
  int status = 0;
  std::string value;
  change.compute = [&](const recipes::Values& values) -> Result<std::vector<Op>> {
    auto finished = run_filter(flags, values[0]);
    if (!finished) return fail(finished.error());
    std::fwrite(finished->errors.data(), 1, finished->errors.size(), stderr);
    status = finished->status;
    if (status != 0) return std::vector<Op>();
    value = std::move(finished->output);
    if (value.ends_with('\n') && !(values[0] && values[0]->value.ends_with('\n'))) value.pop_back();
    return std::vector<Op>{PutOp{.key = flags.key, .value = value, .ignore_lease = values[0].has_value()}};
  };
  if (const auto answer = session.client().get(flags.key, {.keys_only = true}, session.call()); !answer)
    return report(answer.error());
  const auto revision = recipes::update(session.client(), std::move(change), {flags.wait, {}});
  if (!revision && revision.error().code == recipes::timed_out) return print_failure(revision.error().context), exit_condition;
  if (!revision) return report(revision.error());
  if (status != 0) {
    program::print_error("conclavectl", "the command ran and " + program::describe_exit(status) + "; nothing was written");
    return exit_code_of(status);
  }
  if (session.json())
    print_json({{"key", to_base64(flags.key)}, {"value", to_base64(value)}, {"revision", revision->value()}});
  else
    std::puts("OK");
  return exit_ok;
}

}  // namespace

void add_update(CLI::App& app, Run& run) {
  auto flags = std::make_shared<UpdateFlags>();
  CLI::App* update =
      app.add_subcommand("update", "Replace a key's value with a command's output, and retry if the key changes meanwhile");
  update->add_option("KEY", flags->key, "Key to change; it keeps its lease")->required();
  update->add_option("--guard", flags->guards, "Write only while the lock with this guard (CONCLAVE_GUARD) is held")
      ->allow_extra_args(false);
  add_duration(*update, "--wait", flags->wait, "Exit with code 3 if no write has succeeded after this long");
  update
      ->add_option(
          "COMMAND", flags->command,
          "Command to run, after --, with the current value on its standard input and the key's version in CONCLAVE_KEY_VERSION "
          "(0 if it does not exist). Its output is the new value, without the final newline unless the old value had one. "
          "If it fails, nothing is written")
      ->required();
  update->callback([flags, &run] { run = [flags](Session& session) { return run_update(session, *flags); }; });
}

}  // namespace conclave::ctl
