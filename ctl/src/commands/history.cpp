#include <algorithm>
#include <cstdio>
#include <map>
#include <memory>

#include "commands.hpp"
#include "conclave/command_line/output.hpp"
#include "past_events.hpp"
#include "print.hpp"

namespace conclave::ctl {
namespace {

struct LogFlags {
  std::string prefix, since = "1h", until;
  bool values = false;
};

/// Caches the owners of leases. An expired or revoked lease has an empty owner.
class Owners {
 public:
  explicit Owners(Session& session) : session_(session) {}
  const std::string& of(const Event& event) {
    const LeaseId lease = event.kind == EventKind::erase && event.previous ? event.previous->lease : event.kv.lease;
    const auto [known, is_new] = known_.try_emplace(lease);
    if (is_new && !lease.is_zero())
      if (auto info = session_.client().lease_time_to_live(lease, false, session_.call())) known->second = info->owner;
    return known->second;
  }

 private:
  Session& session_;
  std::map<LeaseId, std::string> known_;
};

const char* event_name(const Event& event) {
  if (event.kind == EventKind::put) return event.is_create() ? "CREATE" : "PUT";
  if (event.cause == EventCause::lease_expired) return "EXPIRED";
  return event.cause == EventCause::lease_revoked ? "REVOKED" : "DELETE";
}

/// Quotes text that could pass for another column or line, so that a crafted key cannot forge a log line.
std::string log_column(const std::string& text) {
  const bool plain = std::ranges::none_of(text, [](unsigned char c) { return c <= ' ' || c == '"' || c == 0x7f; });
  return plain ? text : to_text(text);
}

void print_event(const Session& session, const LogFlags& flags, const Event& event, const std::string& time,
                 const std::string& owner) {
  if (session.json()) {
    Json json = {{"time", time}, {"revision", event.kv.mod_revision.value()}, {"what", event_name(event)}, {"owner", owner}};
    json.update(to_json(event));
    return print_json(json);
  }
  std::string line = time + "  " + to_string(event.kv.mod_revision) + "  " + event_name(event) + "  " + log_column(event.kv.key);
  if (!event.user.empty()) line += "  by " + log_column(event.user);
  if (!owner.empty()) line += "  lease of " + log_column(owner);
  if (flags.values && event.kind == EventKind::put) line += "\n" + log_column(event.kv.value);
  command_line::write_output(line + "\n");
}

int run_log(Session& session, const LogFlags& flags) {
  const auto since = parse_moment(flags.since);
  if (!since) return report(since.error());
  const auto notes = RevisionTimeIndex::read(session);
  if (!notes) return report(notes.error());
  const auto before = *since < notes->oldest() ? Result<Revision>(notes->first_revision()) : notes->revision_at(*since);
  if (!before) return report(before.error());
  const auto now = header_now(session, flags.prefix);
  if (!now) return report(now.error());
  const auto until = flags.until.empty() ? Result<Revision>(now->revision) : revision_at(session, flags.until);
  if (!until) return report(until.error());
  if (*since < notes->oldest() && *before > Revision(1))
    std::fprintf(stderr, "conclavectl: the history reaches back only to %s\n", backup::text_of_time(notes->oldest()).c_str());
  Owners owners(session);
  const OnEvents print = [&](const WatchEvents& events) {
    const std::string time = backup::text_of_time(std::chrono::floor<std::chrono::seconds>(notes->time_of(events.revision)));
    for (const Event& event : events.events) print_event(session, flags, event, time, owners.of(event));
    return command_line::flush_output();
  };
  for (Revision from = before->next();;) {
    const auto read = read_past(session, flags.prefix, from, *until, print);
    if (!read) return report(read.error());
    if (!read->oldest) return exit_ok;
    from = std::max(from.next(), *read->oldest);
    std::fprintf(stderr, "conclavectl: changes before revision %s are compacted\n", to_string(from).c_str());
  }
}

}  // namespace

void add_history(CLI::App& app, Run& run) {
  auto flags = std::make_shared<LogFlags>();
  CLI::App* log = add_verb(app, run, "log", "Print the history of key changes with their time, revision and user", flags, run_log);
  log->add_option("PREFIX", flags->prefix, "Print only keys that start with this prefix (default: all keys)");
  log->add_option("--since", flags->since, "Start of the period: an age such as 10m, or a time such as 2026-03-01T12:30:05Z")
      ->capture_default_str();
  log->add_option("--until", flags->until, "End of the period, in the same formats as --since (default: now)");
  log->add_flag("--values", flags->values, "Also print the new values");
}

}  // namespace conclave::ctl
