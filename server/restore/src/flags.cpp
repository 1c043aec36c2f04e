#include "flags.hpp"

#include <algorithm>

#include "conclave/base/member_list.hpp"
#include "conclave/command_line/parse.hpp"

namespace conclave::restore {
namespace {

CLI::Option* repeatable(CLI::Option* option) { return option->expected(1)->multi_option_policy(CLI::MultiOptionPolicy::TakeAll); }

void add_source_flags(CLI::App& app, Flags& flags) {
  app.add_option(
         "--from", flags.from,
         "a file of 'conclavectl snapshot save'; a continuous backup, DIR or s3://BUCKET/PREFIX; or the data directory of a "
         "stopped member, when the majority is gone for good")
      ->required();
  auto* revision = app.add_option("--to-revision", flags.to_revision, "restore a continuous backup up to this revision");
  app.add_option("--to-time", flags.to_time, "restore a continuous backup as of 2026-03-01T12:30:05Z, or 10m for ten minutes ago")
      ->excludes(revision);
  app.add_option("--backup-endpoint", flags.endpoint, "server of the bucket, http(s)://HOST[:PORT]; default: AWS");
  app.add_option("--key-file", flags.key_file, "key of an encrypted backup");
  app.add_flag("--allow-unencrypted", flags.allow_unencrypted, "with --key-file: also accept files that are not encrypted");
  repeatable(
      app.add_option("--skip", flags.skip, "ignore the files of a continuous backup whose names start with this; repeatable"));
}

void add_cluster_flags(CLI::App& app, Flags& flags) {
  auto* to = app.add_option("--to", flags.to, "write each member's data directory to DIR/NAME");
  auto* data_dir = app.add_option("--data-dir", flags.data_dir,
                                  "write the data directory of the member --name here; it may exist if it is empty")
                       ->excludes(to);
  app.add_option("--members,--initial-cluster", flags.members, "NAME=HOST:PORT,... of the new cluster; default: a single member");
  app.add_option("--name", flags.name, "the member of --data-dir, or the name of a single member");
  repeatable(app.add_option("--only", flags.only, "with --to: write only this member's directory; repeatable"))->excludes(data_dir);
  app.add_option("--cluster-token", flags.token, "token of the new cluster; default: that of the surviving member, else conclave");
  app.add_option("--revision-margin", flags.margin, "how far revisions jump ahead: more than were written after the backup")
      ->capture_default_str();
}

void add_part_flags(CLI::App& app, Flags& flags) {
  auto* prefix =
      app.add_option("--prefix", flags.prefix, "list how the keys under this prefix in a running cluster differ from the backup")
          ->excludes(app.get_option("--to"), app.get_option("--data-dir"));
  auto* apply =
      app.add_flag("--apply", flags.apply, "restore those keys: up to 128 atomically, more in guarded batches")->needs(prefix);
  app.add_flag("--skip-changed", flags.skip_changed, "leave keys alone that change during the restore, instead of stopping")
      ->needs(apply);
  app.add_flag("--with-leases", flags.with_leases, "also restore keys whose lease is still alive")->needs(prefix);
}

Result<void> check_name(const char* flag, const std::string& name) {
  if (name.empty() || is_name(name)) return {};
  return fail(Errc::invalid_argument, std::string(flag) + ": '" + name + "' is not 1 to 64 letters, digits, '-', '_' or '.'");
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

void add_flags(CLI::App& app, Flags& flags) {
  add_source_flags(app, flags);
  add_cluster_flags(app, flags);
  add_part_flags(app, flags);
  program::add_connection_flags(app, flags.connection);
  // An empty --prefix means all keys, as it does for conclavectl.
  command_line::refuse_empty(
      app, {"--from", "--to-time", "--backup-endpoint", "--key-file", "--skip", "--to", "--data-dir", "--members", "--name",
            "--only", "--cluster-token", "--endpoints", "--user", "--password-file", "--cacert", "--cert", "--key"});
}

Result<void> check_flags(const Flags& flags) {
  if (flags.to_revision == std::uint64_t{0})
    return fail(Errc::invalid_argument, "--to-revision: there is no revision 0; leave the option out to restore the newest state");
  if (const auto options = program::client_options(flags.connection, program_name); !options) return fail(options.error());
  if (auto good = check_name("--cluster-token", flags.token); !good) return good;
  if (auto good = check_name("--name", flags.name); !good) return good;
  return check_members(flags);
}

}  // namespace conclave::restore
