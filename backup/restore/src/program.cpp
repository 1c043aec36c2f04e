#include "conclave/restore/program.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <filesystem>

#include "conclave/archive/archive.hpp"
#include "conclave/backup/key_file.hpp"
#include "conclave/backup/times.hpp"
#include "conclave/command_line/parse.hpp"
#include "conclave/restore/archive_source.hpp"
#include "conclave/restore/new_cluster.hpp"
#include "conclave/restore/part.hpp"
#include "conclave/restore/sources.hpp"
#include "conclave/restore/survivor.hpp"

namespace conclave::restore {
namespace {

constexpr int exit_failed = 1;
constexpr int exit_usage = 2;
constexpr std::chrono::milliseconds ask_patience = std::chrono::seconds(2);

struct Flags {
  std::string from, to, token, initial_cluster, name = "default";
  std::string ca_file, cert_file, tls_key_file, endpoint, to_time, key_file;
  std::string user, password_file;  ///< of a running cluster
  std::optional<std::string> prefix;
  std::string endpoints = "127.0.0.1:7400";
  bool apply = false;
  std::uint64_t to_revision = 0;
  std::vector<std::string> only, skip;
  std::uint64_t margin = default_revision_margin;
};

/// What storage has to say on the way, but not that all is well.
class WarningsToPeople final : public LogSink {
 public:
  [[nodiscard]] bool enabled(LogLevel level) const override { return level >= LogLevel::warning; }
  void write(LogLevel, std::string_view event, std::initializer_list<LogField> fields) override {
    std::string line = "conclave-restore: " + std::string(event);
    for (const LogField& field : fields) {
      const auto* text = std::get_if<std::string>(&field.value);
      if (text != nullptr) line += ": " + *text;
    }
    std::fprintf(stderr, "%s\n", line.c_str());
  }
};

int complain(const Error& why) {
  std::fprintf(stderr, "conclave-restore: %s\n", why.message().c_str());
  return why.code == Errc::invalid_argument ? exit_usage : exit_failed;
}

/// Without a list one member is alone.
Result<std::vector<engine::Founder>> founders_of(const Flags& flags) {
  return parse_member_list(flags.initial_cluster.empty() ? flags.name + "=127.0.0.1:7401" : flags.initial_cluster);
}

bool is_wanted(const Flags& flags, const std::string& name) {
  return flags.only.empty() || std::ranges::find(flags.only, name) != flags.only.end();
}

void tell_how_to_start(const Flags& flags, const std::string& name, const std::filesystem::path& directory) {
  const std::string members = flags.initial_cluster.empty() ? "" : " --initial-cluster " + flags.initial_cluster;
  std::printf("conclaved --name %s --data-dir %s --cluster-token %s%s\n", name.c_str(), directory.c_str(), flags.token.c_str(),
              members.c_str());
}

std::optional<TlsOptions> tls_of(const Flags& flags) {
  if (flags.ca_file.empty() && flags.cert_file.empty()) return std::nullopt;
  return TlsOptions{flags.ca_file, flags.cert_file, flags.tls_key_file, {}};
}

void show(const char* name, const std::string& index, const std::string& what) {
  std::printf("%-20s %-12s %s\n", name, index.c_str(), what.c_str());
}

/// What the survivor and the others have. Refuses where the cluster can go on, and where another survivor has more.
Result<RestoredState> last_resort(const Flags& flags, LogSink& log) {
  auto survivor = open_survivor(flags.from, log);
  if (!survivor) return fail(survivor.error());
  const auto others = ask_members(*survivor, tls_of(flags), ask_patience);
  show("MEMBER", "LAST ENTRY", "");
  show(survivor->name.c_str(), to_string(survivor->last.index),
       "this directory, at revision " + to_string(survivor->state.meta.revision));
  const Heard* ahead = nullptr;
  for (const Heard& other : others) {
    show(other.name.c_str(), other.index ? to_string(*other.index) : "unknown",
         (other.answers ? "answers at " : "does not answer at ") + other.address);
    if (other.index && *other.index > survivor->last.index) ahead = &other;
  }
  std::printf("Lost is what the others acknowledged after entry %s.\n", to_string(survivor->last.index).c_str());
  if (is_majority(others))
    return fail(Errc::permission_denied, "with those that answer, " + survivor->name +
                                             " is a majority: start it again, and replace the others (conclavectl member replace)");
  if (ahead != nullptr) return fail(Errc::permission_denied, ahead->name + " has more: stop it and take its directory");
  return std::move(survivor->state);
}

/// `key` outlives the state; null: none was given.
Result<RestoredState> state_from(const Flags& flags, const backup::Key* key, LogSink& log) {
  std::error_code ignored;
  const bool is_member = std::filesystem::exists(std::filesystem::path(flags.from) / "IDENTITY", ignored);
  const bool is_archive =
      !is_member && (flags.from.find("://") != std::string::npos || std::filesystem::is_directory(flags.from, ignored));
  if (!is_archive && (flags.to_revision != 0 || !flags.to_time.empty()))
    return fail(Errc::invalid_argument, "only a continuous backup has earlier revisions; " + flags.from + " is none");
  if (is_member) return last_resort(flags, log);
  if (!is_archive) return state_of_copy(flags.from, key);
  Until until;
  if (flags.to_revision != 0) until.revision = Revision(flags.to_revision);
  if (!flags.to_time.empty()) {
    const auto time = backup::parse_time(flags.to_time);
    if (!time) return fail(time.error());
    until.millis = time->time_since_epoch().count();
  }
  const auto archive = archive::open_archive(flags.from, flags.endpoint);
  if (!archive) return fail(archive.error());
  return state_of_archive(**archive, until, {key, flags.skip});
}

/// Shows what would be changed in a running cluster, and changes it if that is wanted.
int restore_part(const Flags& flags, const RestoredState& state) {
  ClientOptions options;
  options.endpoints.clear();
  for (std::size_t at = 0; at < flags.endpoints.size();) {
    const std::size_t comma = std::min(flags.endpoints.find(',', at), flags.endpoints.size());
    options.endpoints.push_back(flags.endpoints.substr(at, comma - at));
    at = comma + 1;
  }
  options.tls = tls_of(flags);
  options.name = "conclave-restore";
  options.user = flags.user;
  options.password_file = flags.password_file;
  auto client = Client::open(std::move(options));
  if (!client) return complain(client.error());
  auto plan = plan_part(state, *flags.prefix, *client);
  if (!plan) return complain(plan.error());
  for (const std::string& key : plan->leased) std::printf("leave out %s, which hung on a lease\n", key.c_str());
  for (const std::string& step : plan->steps) std::printf("%s\n", step.c_str());
  if (plan->steps.empty()) std::puts("Nothing differs.");
  if (plan->steps.empty() || !flags.apply) return 0;
  const auto done = client->txn(std::move(plan->txn));
  if (!done) return complain(done.error());
  if (!done->succeeded) return complain({Errc::fenced, "one of these keys was changed meanwhile; nothing was done"});
  std::puts("Done.");
  return 0;
}

int restore_cluster(const Flags& flags) {
  WarningsToPeople log;
  std::unique_ptr<backup::Key> key;
  if (!flags.key_file.empty()) {
    auto read = backup::read_key_file(flags.key_file);
    if (!read) return complain(read.error());
    key = std::move(*read);
  }
  const auto source = state_from(flags, key.get(), log);
  if (!source) return complain(source.error());
  std::printf("The state is that of revision %s.\n", to_string(source->meta.revision).c_str());
  if (flags.prefix) return restore_part(flags, *source);
  if (flags.to.empty()) return 0;
  const auto founders = founders_of(flags);
  if (!founders) return complain(founders.error());
  const auto cluster = plan_cluster(flags.token, *founders, *source, flags.margin);
  if (!cluster) return complain(cluster.error());
  std::printf("The new cluster begins at revision %s. Its members are started so:\n",
              to_string(cluster->state.meta.revision).c_str());
  for (const engine::Founder& founder : *founders) {
    if (!is_wanted(flags, founder.name)) continue;
    const auto directory = std::filesystem::path(flags.to) / founder.name;
    if (auto written = write_member(*cluster, founder.name, directory, log); !written) return complain(written.error());
    tell_how_to_start(flags, founder.name, directory);
  }
  return 0;
}

}  // namespace

int run_program(const std::vector<std::string>& words) {
  Flags flags;
  CLI::App app(
      "conclave-restore makes the data directories of a new cluster from a backup.\nAll of the backup is checked before anything "
      "is written.",
      "conclave-restore");
  app.set_version_flag("--version", "conclave-restore " CONCLAVE_VERSION);
  app.add_option("--from", flags.from,
                 "a file of 'conclavectl snapshot save'; what conclaved --backup-to keeps, a directory or s3://BUCKET/PREFIX; or "
                 "the data directory of a stopped member, when the majority is gone for good")
      ->required();
  auto* token = app.add_option("--cluster-token", flags.token, "of the new cluster; another one than the old cluster had");
  app.add_option("--to", flags.to,
                 "where to make a directory for each member, under its name; without it the backup is only looked at")
      ->needs(token);
  auto* revision =
      app.add_option("--to-revision", flags.to_revision, "of a continuous backup: up to this revision, and not beyond");
  app.add_option("--to-time", flags.to_time, "of a continuous backup: as it was then, 2026-03-01T12:30:05Z")->excludes(revision);
  app.add_option("--backup-endpoint", flags.endpoint, "the server of the bucket, http(s)://HOST[:PORT]; without it that of AWS");
  app.add_option("--key-file", flags.key_file, "the key of an encrypted backup, as it was made");
  app.add_option("--skip", flags.skip, "do without the files of a continuous backup whose names begin so; may be given again")
      ->expected(1)
      ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
  app.add_option("--initial-cluster", flags.initial_cluster,
                 "NAME=HOST:PORT,... of the new cluster; without it one member is alone");
  app.add_option("--name", flags.name, "of a member that is alone")->capture_default_str();
  app.add_option("--only", flags.only, "make just this member's directory; may be given again")
      ->expected(1)
      ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
  auto* prefix =
      app.add_option("--prefix", flags.prefix, "show what would bring the keys that start with it back in a running cluster");
  app.add_flag("--apply", flags.apply, "and do it, in one transaction")->needs(prefix);
  app.add_option("--endpoints", flags.endpoints, "HOST:PORT of members of that cluster, comma-separated")->capture_default_str();
  app.add_option("--cacert", flags.ca_file,
                 "PEM file of who signed the other members' certificates, which are asked when the majority is gone");
  app.add_option("--cert", flags.cert_file, "PEM file of a client's certificate for them");
  app.add_option("--key", flags.tls_key_file, "PEM file of its key");
  app.add_option("--user", flags.user, "who changes the running cluster, where access control is on");
  app.add_option("--password-file", flags.password_file, "holds the user's password");
  app.add_option("--revision-margin", flags.margin, "how far revisions jump ahead: more than were written after the backup")
      ->capture_default_str();
  try {
    command_line::parse(app, words);
  } catch (const CLI::ParseError& error) {
    return command_line::answer(app, error);
  }
  return restore_cluster(flags);
}

}  // namespace conclave::restore
