#include "command_line.hpp"

#include <algorithm>
#include <csignal>
#include <map>

#include "conclave/command_line/complete.hpp"
#include "conclave/command_line/output.hpp"
#include "events.hpp"
#include "known_values.hpp"
#include "program.hpp"

namespace conclave::ctl {
namespace {

void add_global_flags(CLI::App& app, GlobalFlags& flags) {
  app.add_option("--endpoints", flags.endpoints, "HOST:PORT of members, comma-separated")
      ->envname("CONCLAVECTL_ENDPOINTS")
      ->capture_default_str();
  app.add_option("--cacert", flags.ca_file, "PEM file of who signed the servers' certificates; turns TLS on")
      ->envname("CONCLAVECTL_CACERT");
  app.add_option("--cert", flags.cert_file, "PEM file of the client's certificate")->envname("CONCLAVECTL_CERT");
  app.add_option("--key", flags.key_file, "PEM file of the client's key")->envname("CONCLAVECTL_KEY");
  app.add_option("--server-name", flags.server_name,
                 "the name to expect in the servers' certificates instead of the endpoint's host");
  app.add_option("--user", flags.user, "who asks, where access control is on")->envname("CONCLAVECTL_USER");
  app.add_option("--password-file", flags.password_file,
                 "holds the user's password; without it, and without --cert, the terminal is asked")
      ->envname("CONCLAVECTL_PASSWORD_FILE");
  app.add_option("--timeout", flags.timeout, "how long a request may take: 500ms, 5s, 2m")
      ->envname("CONCLAVECTL_TIMEOUT")
      ->capture_default_str();
  app.add_option("-w,--write-out", flags.format, "simple or json")
      ->transform(CLI::CheckedTransformer(std::map<std::string, Format>{{"simple", Format::simple}, {"json", Format::json}}))
      ->default_str("simple");
}

/// The client has ended when this gives the exit code.
int run_line(int argc, char** argv) {
  CommandLine line;
  const std::vector<std::string> words(argv + std::min(argc, 1), argv + argc);
  const auto known = [&](const std::string& verbs, const std::string& what, const std::string& begun) {
    return known_values(line.flags, verbs, what, begun);
  };
  if (command_line::complete(line.app, words, known)) return exit_ok;
  try {
    command_line::parse(line.app, words);
  } catch (const CLI::ParseError& error) {
    return command_line::answer(line.app, error);
  }
  if (const auto good = check(line.flags); !good) return usage_error(good.error().context);
  Session session(line.flags);
  return line.run(session);
}

}  // namespace

CommandLine::CommandLine()
    : app("conclavectl talks to a conclave cluster.\n"
          "Exit codes: 0 done, 1 failed (standard error says if definite or unknown), 2 wrong usage, 3 a condition did not hold.",
          "conclavectl") {
  app.require_subcommand(1);
  app.fallthrough();
  app.set_version_flag("--version", "conclavectl " CONCLAVE_VERSION);
  add_global_flags(app, flags);
  add_put(app, run);
  add_get(app, run);
  add_del(app, run);
  add_txn(app, run);
  add_watch(app, run);
  add_lease(app, run);
  add_cluster(app, run);
  add_member(app, run);
  add_settings(app, run);
  add_auth(app, run);
  add_user(app, run);
  add_role(app, run);
  add_quota(app, run);
  add_check(app, run);
  add_discovery(app, run);
  add_upgrade(app, run);
  add_lock(app, run);
  add_elect(app, run);
  add_queue(app, run);
  add_barrier(app, run);
  add_number(app, run);
  add_reboot(app, run);
  add_service(app, run);
  add_backup(app, run);
  add_snapshot(app, run);
  add_history(app, run);
  add_undo(app, run);
  command_line::refuse_empty(app,
                             {"FILE",       "DIR",     "--cacert", "--cert",  "--key",      "--password-file", "--key-file",
                              "--program",  "--at",    "--since",  "--until", "--wait",     "--ttl",           "--grace",
                              "--deadline", "--delay", "--drain",  "--every", "--hold-for", "--lock-delay",    "--retry-after"});
}

int run_program(int argc, char** argv) {
  std::signal(SIGPIPE, SIG_IGN);
  const int code = command_line::finish_output("conclavectl", run_line(argc, argv));
  if (code > exit_of_signal) end_as_asked(code - exit_of_signal);
  return code;
}

}  // namespace conclave::ctl
