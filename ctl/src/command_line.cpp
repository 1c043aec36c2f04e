#include "command_line.hpp"

#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <map>
#include <set>
#include <span>

#include "conclave/base/assert.hpp"
#include "conclave/command_line/complete.hpp"
#include "conclave/command_line/output.hpp"
#include "events.hpp"
#include "misread_lines.hpp"
#include "program.hpp"

namespace conclave::ctl {
namespace {

void add_global_flags(CLI::App& app, GlobalFlags& flags) {
  program::add_connection_flags(app, flags, {.variable_prefix = "CONCLAVECTL_"});
  app.get_option("--password-file")
      ->description("File that contains the user's password; without it or --cert, conclavectl prompts");
  app.add_option("-w,--write-out", flags.format, "Output format; json has keys and values in base64")
      ->transform(CLI::CheckedTransformer(std::map<std::string, Format>{{"simple", Format::simple}, {"json", Format::json}}))
      ->default_str("simple");
  const auto use_json = [&flags] { flags.format = Format::json; };
  app.add_flag_callback("--json", use_json, "The same as -w json")->trigger_on_parse();
}

/// The verbs that one function adds.
struct VerbFamily {
  const char* group;  ///< their heading in the help
  void (*add)(CLI::App&, Run&);
  std::string_view names;  ///< with their aliases, separated by spaces
};

constexpr auto verb_families = std::to_array<VerbFamily>({
    {"Keys", add_put, "put"},
    {"Keys", add_get, "get"},
    {"Keys", add_del, "del"},
    {"Keys", add_txn, "txn"},
    {"Keys", add_update, "update"},
    {"Keys", add_watch, "watch"},
    {"Keys", add_history, "log"},
    {"Keys", add_undo, "undo"},
    {"Leases", add_lease, "lease"},
    {"Locks and elections", add_lock, "lock rwlock semaphore"},
    {"Locks and elections", add_elect, "elect"},
    {"Locks and elections", add_partition, "partition"},
    {"Locks and elections", add_reboot, "reboot"},
    {"Queues, barriers and counters", add_queue, "queue"},
    {"Queues, barriers and counters", add_barrier, "barrier double-barrier"},
    {"Queues, barriers and counters", add_number, "counter latch"},
    {"Services", add_service, "register discover"},
    {"Cluster", add_setup, "setup"},
    {"Cluster", add_cluster, "compact compaction status hash move-leader"},
    {"Cluster", add_health, "health"},
    {"Cluster", add_clients, "clients"},
    {"Cluster", add_member, "member"},
    {"Cluster", add_settings, "cluster"},
    {"Cluster", add_discovery, "discovery"},
    {"Cluster", add_upgrade, "upgrade"},
    {"Cluster", add_check, "check"},
    {"Cluster", add_scrub, "scrub"},
    {"Backup and disasters", add_snapshot, "snapshot"},
    {"Backup and disasters", add_backup, "backup"},
    {"Backup and disasters", add_doctor, "doctor"},
    {"Backup and disasters", add_recover, "recover"},
    {"Access control", add_role, "role"},
    {"Access control", add_user, "user"},
    {"Access control", add_quota, "quota"},
    {"Access control", add_auth, "auth"},
});

bool is_wanted(const VerbFamily& family, const std::optional<std::vector<std::string>>& words) {
  if (!words) return true;
  const std::vector<std::string> names = absl::StrSplit(std::string(family.names), ' ');
  return std::ranges::find_first_of(*words, names) != words->end();
}

/// The examples in the help, by verb. The test ctl_help runs all of them in the order of the help.
const std::map<std::string, std::vector<const char*>> examples = {
    {"", {"conclavectl --endpoints node1.example:7400 put greeting hello", "conclavectl get greeting -w json"}},
    {"put",
     {"conclavectl put config/limit 20", "conclavectl put config/limit 30 --if-value 20",
      "echo 'Welcome' | conclavectl put config/motd"}},
    {"get",
     {"conclavectl get config/limit --print-value-only", "conclavectl get config/ --prefix --keys-only",
      "conclavectl get config/ --prefix --sort-by modify --order descend --limit 1"}},
    {"del", {"conclavectl del greeting", "conclavectl del tmp/ --prefix"}},
    {"txn", {R"(printf '%s\n' 'exists("mode") = "0"' '' 'put mode fast' '' 'get mode' | conclavectl txn)"}},
    {"update", {R"(conclavectl update visitors -- awk '{ n = $1 } END { print n + 1 }')"}},
    {"watch",
     {"conclavectl watch config/ --prefix", R"(conclavectl watch config/ --prefix -- sh -c 'echo "$CONCLAVE_WATCH_KEY changed"')"}},
    {"log", {"conclavectl log config/ --since 10m --values"}},
    {"undo", {"conclavectl undo 3..5 --prefix config/ --dry-run", "conclavectl undo 3..5 --prefix config/ --skip-changed"}},
    {"lease grant", {"lease=$(conclavectl lease grant 60 | cut -d' ' -f2)", R"(conclavectl put workers/a alive --lease "$lease")"}},
    {"lock",
     {"conclavectl lock reports/nightly --wait 10m -- echo 'one at a time'",
      R"(conclavectl lock reports/nightly -- sh -c 'conclavectl put last ok --guard "$CONCLAVE_GUARD"')",
      "conclavectl lock accounts/ann --also accounts/bo -- echo 'both are locked'", "conclavectl lock reports/nightly --show"}},
    {"rwlock", {"conclavectl rwlock schema --shared -- echo reading", "conclavectl rwlock schema -- echo writing"}},
    {"semaphore",
     {"conclavectl semaphore downloads --slots 3 -- echo 'three at a time'", "conclavectl semaphore downloads --resize 5"}},
    {"elect", {"conclavectl elect scheduler node1 -- echo 'only the leader runs this'", "conclavectl elect scheduler --show"}},
    {"partition", {R"(conclavectl partition indexer --count 8 -- sh -c 'echo "part $CONCLAVE_PART"; sleep 60')"}},
    {"reboot take", {"conclavectl reboot take racks/a --reason 'new kernel' --deadline 30m"}},
    {"reboot budget", {"conclavectl reboot budget racks/a 2"}},
    {"queue push",
     {"conclavectl queue push mails 'to: ann' --id mail-17", "echo 'to: bo' | conclavectl queue push mails --priority 90",
      "seq 1000 | conclavectl queue push pages --lines --id page"}},
    {"queue pop", {"conclavectl queue pop mails --wait 1m -- cat"}},
    {"queue ack", {"handle=$(conclavectl queue pop mails | sed -n 1p)", R"(conclavectl queue ack mails "$handle")"}},
    {"barrier wait", {"conclavectl barrier wait migration --wait 10m && echo 'the barrier is open'"}},
    {"double-barrier", {R"(for n in 1 2 3; do conclavectl double-barrier benchmark 3 -- echo "part $n" & done; wait)"}},
    {"counter add", {"conclavectl counter add builds 1"}},
    {"latch count-down", {"conclavectl latch count-down workers-ready --count 3"}},
    {"register", {"conclavectl register web web-1 --address node1.example:8080 --tag eu --drain 5s"}},
    {"discover", {"conclavectl discover web --tag eu"}},
    {"setup create", {"conclavectl setup create cluster n1=10.0.0.1 n2=10.0.0.2 n3=10.0.0.3 --backup-to /mnt/backup/1"}},
    {"setup add", {"conclavectl setup add cluster n4=10.0.0.4 n5=10.0.0.5 --run member"}},
    {"setup revoke", {"conclavectl setup revoke cluster n5"}},
    {"member add", {"conclavectl member add n4=node4.example:7401 --standby"}},
    {"member update", {"conclavectl member update n4 --peer node5.example:7401"}},
    {"cluster apply",
     {"conclavectl cluster show > cluster.toml", R"(echo 'history-retention = "2h"' >> cluster.toml)",
      "conclavectl cluster apply cluster.toml --dry-run"}},
    {"discovery new", {"conclavectl discovery new --size 3"}},
    {"snapshot save",
     {"conclavectl snapshot save cluster.snapshot", "openssl rand -hex 32 > backup.key",
      "conclavectl snapshot save encrypted.snapshot --key-file backup.key"}},
    {"snapshot verify", {"conclavectl snapshot verify encrypted.snapshot --key-file backup.key"}},
    {"role grant", {"conclavectl role add reports", "conclavectl role grant reports readwrite --prefix reports/"}},
    {"role revoke", {"conclavectl role revoke reports --prefix reports/"}},
    {"user add", {"openssl rand -base64 18 > ann.password", "conclavectl user add ann --password-file ann.password"}},
    {"user grant", {"conclavectl user grant ann reports"}},
    {"user home", {"conclavectl user home ann reports/"}},
    {"user limit", {"conclavectl user limit ann --rate 5000"}},
    {"quota set", {"conclavectl quota set reports/ --bytes 64MiB --keys 100000"}},
    {"auth enable",
     {"openssl rand -base64 18 > root.password", "conclavectl user add root --password-file root.password",
      "conclavectl user grant root root", "conclavectl auth enable"}},
};

using OptionNames = std::vector<std::string>;

/// Options with the same name mean the same in all verbs, so their headings and placeholders are set by name.
const std::map<std::string, OptionNames> option_groups = {
    {"Conditions", {"--if-absent", "--if-value", "--if-revision", "--guard"}},
    {"Filtering and sorting",
     {"--limit", "--sort-by", "--order", "--min-mod-rev", "--max-mod-rev", "--min-create-rev", "--max-create-rev"}},
    {"Output", {"--keys-only", "--count-only", "--print-value-only", "--raw", "--prev-kv", "--progress"}}};
const std::map<std::string, OptionNames> placeholders = {{"TIME", {"--at", "--since", "--until"}},
                                                         {"FILE", {"--password-file", "--key-file", "--program"}},
                                                         {"HOST:PORT", {"--address", "--peer"}},
                                                         {"GUARD", {"--guard", "--proclaim"}},
                                                         {"SIZE", {"--bytes"}}};

std::vector<CLI::App*> verbs_of(CLI::App& app) {
  return app.get_subcommands([](CLI::App*) { return true; });
}

/// Adds option groups, placeholders and examples to `verb` and the verbs below it. `path` is its key in `examples`.
void complete_help(CLI::App& verb, const std::string& path) {
  for (const auto& [title, names] : option_groups)
    for (const std::string& name : names)
      if (CLI::Option* option = verb.get_option_no_throw(name)) option->group(title);
  for (const auto& [placeholder, names] : placeholders)
    for (const std::string& name : names)
      if (CLI::Option* option = verb.get_option_no_throw(name)) option->type_name(placeholder);
  if (const auto found = examples.find(path); found != examples.end()) {
    const std::string footer = verb.get_footer();
    verb.footer(footer + (footer.empty() ? "" : "\n\n") + "Examples:\n  " + absl::StrJoin(found->second, "\n  "));
  }
  for (CLI::App* inner : verbs_of(verb)) complete_help(*inner, path + (path.empty() ? "" : " ") + inner->get_name());
}

constexpr std::size_t keys_offered_max = 200;

std::vector<std::string> member_names(Session& session) {
  std::vector<std::string> names;
  if (const auto answer = session.client().members(session.call()))
    for (const Member& member : answer->members) names.push_back(member.name);
  return names;
}

std::vector<std::string> user_or_role_names(Session& session, bool users) {
  std::vector<std::string> names;
  const auto rules = session.client().access_list(session.call());
  if (!rules) return names;
  if (users)
    for (const AccessUser& user : rules->users) names.push_back(user.name);
  else
    for (const AccessRole& role : rules->roles) names.push_back(role.name);
  return names;
}

std::vector<std::string> keys_from(Session& session, const std::string& begun) {
  RangeOp op;
  op.keys = begun.empty() ? Keys::from(std::string(1, '\0')) : Keys::prefix(begun);
  op.keys_only = true;
  op.limit = keys_offered_max;
  std::vector<std::string> keys;
  if (const auto answer = session.client().range(op, {}, session.call()))
    for (const KeyValue& kv : answer->kvs) keys.push_back(kv.key);
  return keys;
}

/// Recipes keep their keys under "DIRECTORY/NAME//".
std::vector<std::string> names_in(Session& session, const std::string& directory, const std::string& begun) {
  std::set<std::string> names;
  for (const std::string& key : keys_from(session, directory + begun))
    names.insert(key.substr(directory.size(), key.find("//") - directory.size()));
  return {names.begin(), names.end()};
}

/// Shell completions from the cluster for the argument `what` (command_line::KnownValues). Empty if the cluster does not respond
/// within a second or a password prompt would be needed.
std::vector<std::string> known_values(const GlobalFlags& flags, const std::string& verbs, const std::string& what,
                                      const std::string& begun) {
  static const std::map<std::string, std::string> directories = {{"lock", "/conclave/lock/"},
                                                                 {"rwlock", "/conclave/rwlock/"},
                                                                 {"semaphore", "/conclave/semaphore/"},
                                                                 {"elect", "/conclave/election/"}};
  GlobalFlags quick = flags;
  quick.timeout = std::chrono::seconds(1);
  const bool would_prompt = !quick.user.empty() && quick.password_file.empty() && quick.cert_file.empty();
  const auto options = program::client_options(quick, "conclavectl");
  if (would_prompt || !options) return {};
  Session session(quick, *options);
  if (what == "KEY") return keys_from(session, begun);
  if (what == "MEMBER" || (what == "NAME" && verbs.starts_with("member "))) return member_names(session);
  if (what == "USER" || what == "ROLE") return user_or_role_names(session, what == "USER");
  if (what == "GROUP") return names_in(session, "/conclave/reboot/", begun);
  const auto directory = directories.find(verbs);
  return what == "NAME" && directory != directories.end() ? names_in(session, directory->second, begun)
                                                          : std::vector<std::string>{};
}

int run_parsed(const CommandLine& line, const std::vector<std::string>& words) {
  if (const auto checked = check_lock_name(line.app, words); !checked) return usage_error(checked.error().context);
  const auto options = program::client_options(line.flags, "conclavectl");
  if (!options) return usage_error(options.error().context);
  Session session(line.flags, *options);
  return line.run(session);
}

/// Most of a short command's processor time would go into building the verbs that it does not name. Help, completions and errors
/// need all of them, so they take a second attempt.
std::unique_ptr<CommandLine> parse_named_verbs(const std::vector<std::string>& words) {
  auto line = std::make_unique<CommandLine>(words);
  try {
    command_line::parse(line->app, words);
    return line;
  } catch (const CLI::ParseError&) {
    return nullptr;
  }
}

/// Returns the exit code after the client has shut down.
int run_line(int argc, char** argv) {
  const std::vector<std::string> words(argv + std::min(argc, 1), argv + argc);
  if (const auto parsed = parse_named_verbs(words)) return run_parsed(*parsed, words);
  CommandLine line;
  const auto known = [&](const std::string& verbs, const std::string& what, const std::string& begun) {
    return known_values(line.flags, verbs, what, begun);
  };
  if (command_line::complete(line.app, words, known)) return exit_ok;
  try {
    command_line::parse(line.app, words);
  } catch (const CLI::ParseError& error) {
    return command_line::answer(line.app, error);
  }
  return run_parsed(line, words);
}

}  // namespace

CommandLine::CommandLine(const std::optional<std::vector<std::string>>& words)
    : app("Command-line client for a conclave cluster. Each subcommand has its own --help.", "conclavectl") {
  app.require_subcommand(1);
  app.fallthrough();
  app.set_version_flag("--version", "conclavectl " CONCLAVE_VERSION);
  add_global_flags(app, flags);
  for (const VerbFamily& family : verb_families) {
    if (!is_wanted(family, words)) continue;
    const std::size_t before = verbs_of(app).size();
    family.add(app, run);
    const auto verbs = verbs_of(app);
    std::vector<std::string> names;
    for (CLI::App* const verb : std::span(verbs).subspan(before)) {
      verb->group(family.group);
      names.push_back(verb->get_name());
      names.insert(names.end(), verb->get_aliases().begin(), verb->get_aliases().end());
    }
    CONCLAVE_ASSERT(absl::StrJoin(names, " ") == family.names);
  }
  app.footer(
      "Exit codes:\n"
      "  0  Success\n"
      "  1  Failure; (definite) after the error means no effect, (unknown) that it may have taken effect\n"
      "  2  Invalid command line or input\n"
      "  3  A condition was false or --wait timed out; nothing was changed");
  complete_help(app, "");
  exclude_ignored_arguments(app);
  command_line::refuse_empty(
      app, {"FILE",    "DIR",     "--cacert",   "--cert",       "--key",         "--password-file", "--key-file", "--program",
            "--at",    "--since", "--until",    "--wait",       "--ttl",         "--grace",         "--deadline", "--delay",
            "--drain", "--every", "--hold-for", "--lock-delay", "--retry-after", "--root",          "--backup-to"});
}

int run_program(int argc, char** argv) {
  std::signal(SIGPIPE, SIG_IGN);
  const int code = command_line::finish_output("conclavectl", run_line(argc, argv));
  if (code > exit_of_signal) end_as_asked(code - exit_of_signal);
  return code;
}

}  // namespace conclave::ctl
