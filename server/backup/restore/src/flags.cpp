#include "flags.hpp"

#include <algorithm>

#include "conclave/base/member_list.hpp"
#include "conclave/command_line/quantity.hpp"

namespace conclave::restore {
namespace {

CLI::Option* repeatable(CLI::Option* option) { return option->expected(1)->multi_option_policy(CLI::MultiOptionPolicy::TakeAll); }

void add_source_flags(CLI::App& app, Flags& flags) {
  app.option_defaults()->group("Source");
  app.add_option("--from", flags.from,
                 "Backup to read: a file from 'conclavectl snapshot save', a continuous backup (DIR or s3://BUCKET/PREFIX), the "
                 "data directory of a stopped member after the cluster has lost quorum permanently, or a snapshot file or data "
                 "directory of etcd")
      ->type_name("SOURCE");
  app.add_option("--config", flags.config,
                 "Restore the member that this TOML file of conclaved describes: its backup-to, backup-endpoint, backup-key-file, "
                 "name, data-dir, members and cluster-token apply unless an option is given")
      ->type_name("FILE");
  auto* revision = app.add_option("--to-revision", flags.to_revision, "Restore a continuous backup up to this revision");
  app.add_option("--to-time", flags.to_time,
                 "Restore a continuous backup as of this time, such as 2026-03-01T12:30:05Z, or 10m for ten minutes ago")
      ->type_name("TIME")
      ->excludes(revision);
  app.add_option("--backup-endpoint", flags.endpoint, "URL of the S3 server, http(s)://HOST[:PORT] (default: AWS)")
      ->type_name("URL");
  app.add_option("--key-file", flags.key_file, "File with the encryption key of the backup")->type_name("FILE");
  app.add_flag("--allow-unencrypted", flags.allow_unencrypted, "With --key-file, also accept backup files that are not encrypted");
  repeatable(
      app.add_option("--skip", flags.skip, "Ignore the files of a continuous backup whose names start with NAME; repeatable"))
      ->type_name("NAME");
}

void add_cluster_flags(CLI::App& app, Flags& flags) {
  app.option_defaults()->group("Restore to a new cluster");
  auto* to = app.add_option("--to", flags.to, "Write each member's data directory to DIR/NAME")->type_name("DIR");
  auto* data_dir =
      app.add_option("--data-dir", flags.data_dir, "Write one member's data directory to DIR, which must be missing or empty")
          ->type_name("DIR")
          ->excludes(to);
  app.add_option("--members,--initial-cluster", flags.members,
                 "Names and peer addresses of the new members (default: a single member)")
      ->type_name("NAME=HOST:PORT,...");
  app.add_option("--name", flags.name, "Name of the member that --data-dir is for, or of the single member")->type_name("NAME");
  repeatable(app.add_option("--only", flags.only, "With --to, write only this member's directory; repeatable"))
      ->type_name("NAME")
      ->excludes(data_dir);
  app.add_option("--cluster-token", flags.token, "Token of the new cluster (default: the surviving member's token, else conclave)")
      ->type_name("TOKEN");
  app.add_option("--revision-margin", flags.margin,
                 "Lower bound for the jump of the revision, which always jumps by a billion or more");
  app.add_option("--quota-bytes", flags.quota, "For etcd's data, the quota of the new cluster, such as 8GiB (default: 2GiB)")
      ->type_name("SIZE");
}

void add_part_flags(CLI::App& app, Flags& flags) {
  app.option_defaults()->group("Restore keys in a running cluster");
  auto* prefix =
      app.add_option("--prefix", flags.prefix, "List the keys under PREFIX that differ between the cluster and the backup")
          ->type_name("PREFIX")
          ->excludes(app.get_option("--to"), app.get_option("--data-dir"));
  auto* apply = app.add_flag("--apply", flags.apply,
                             "With --prefix, restore the keys that differ: atomically up to 128 keys, else in batches")
                    ->needs(prefix);
  app.add_flag("--skip-changed", flags.skip_changed,
               "With --apply, skip keys that are modified during the restore instead of stopping")
      ->needs(apply);
  app.add_flag("--with-leases", flags.with_leases, "With --prefix, also restore keys whose lease is still alive")->needs(prefix);
}

Result<void> check_name(const char* flag, const std::string& name) {
  if (name.empty() || is_name(name)) return {};
  return fail(Errc::invalid_argument,
              std::string(flag) + ": '" + name + "' is not a valid name; use 1 to 64 letters, digits, '-', '_' or '.'");
}

Result<void> check_members(const Flags& flags) {
  const auto members =
      parse_member_list(!flags.members.empty() ? flags.members : (flags.name.empty() ? "default" : flags.name) + "=127.0.0.1:7401");
  if (!members) return fail(Errc::invalid_argument, "--members (--initial-cluster): " + members.error().context);
  std::string names;
  for (const ListedMember& member : *members) names += (names.empty() ? "" : ", ") + member.name;
  const auto check_listed = [&](const char* flag, const std::string& name) -> Result<void> {
    if (std::ranges::count(*members, name, &ListedMember::name) > 0) return {};
    return fail(Errc::invalid_argument,
                std::string(flag) + ": '" + name + "' is not a member of the new cluster, which has " + names);
  };
  for (const std::string& name : flags.only)
    if (auto listed = check_listed("--only", name); !listed) return listed;
  return flags.name.empty() ? Result<void>() : check_listed("--name", flags.name);
}

}  // namespace

std::optional<TlsOptions> Flags::tls() const { return program::client_options(connection, program_name)->tls; }

CommandLine::CommandLine()
    : app("Verify a backup and show its contents. With --config, --to or --data-dir, write the data directories of a new cluster. "
          "With --prefix, restore keys in a running cluster. The source is never modified.",
          program_name) {
  app.set_version_flag("--version", "conclave-restore " CONCLAVE_VERSION);
  app.footer(
      "Examples:\n"
      "  conclave-restore --from backup.snapshot\n"
      "  conclave-restore --config /etc/conclave/conclaved.toml --to-revision 90417\n"
      "  conclave-restore --from s3://backups/production --to-time 10m --data-dir /var/lib/conclave/data\n"
      "  conclave-restore --from etcd.db --data-dir /var/lib/conclave/data\n"
      "  conclave-restore --from /mnt/backup/conclave/1 --prefix config/ --apply\n"
      "\n"
      "Exit codes: 0 success, 1 failed or incomplete, 2 invalid usage.");
  add_source_flags(app, flags);
  add_cluster_flags(app, flags);
  add_part_flags(app, flags);
  program::add_connection_flags(app, flags.connection);
  // An empty --prefix means all keys, as it does for conclavectl.
  command_line::refuse_empty(app, {"--from", "--to-time", "--backup-endpoint", "--key-file", "--skip", "--to", "--data-dir",
                                   "--members", "--name", "--only", "--cluster-token", "--quota-bytes", "--endpoints", "--user",
                                   "--password-file", "--cacert", "--cert", "--key", "--config"});
}

Result<void> check_flags(const Flags& flags) {
  if (flags.from.empty()) return fail(Errc::invalid_argument, "--from is required, or --config");
  if (flags.to_revision == std::uint64_t{0})
    return fail(Errc::invalid_argument, "--to-revision: there is no revision 0; leave the option out to restore the newest state");
  if (const auto options = program::client_options(flags.connection, program_name); !options) return fail(options.error());
  if (!flags.quota.empty() && command_line::parse_bytes(flags.quota).value_or(0) < (1U << 20))
    return fail(Errc::invalid_argument, "--quota-bytes: '" + flags.quota + "' is not a size of at least 1MiB, such as 8GiB");
  if (auto good = check_name("--cluster-token", flags.token); !good) return good;
  if (!flags.name.empty() && !is_member_name(flags.name))
    return fail(Errc::invalid_argument, "--name: '" + flags.name + "' is not a valid name; use " + member_name_rule);
  return check_members(flags);
}

}  // namespace conclave::restore
