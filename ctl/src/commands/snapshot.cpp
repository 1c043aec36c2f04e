#include <chrono>
#include <cstdio>
#include <filesystem>
#include <memory>

#include "commands.hpp"
#include "conclave/backup/copy_file.hpp"
#include "conclave/backup/key_file.hpp"
#include "conclave/backup/times.hpp"
#include "copy_download.hpp"
#include "print.hpp"

namespace conclave::ctl {
namespace {

struct SaveFlags {
  std::string file;
  std::string key_file;
  std::string consistency = "linearizable";
};

/// Null, if there is none.
Result<std::unique_ptr<backup::Key>> key_in(const std::string& file) {
  return file.empty() ? std::unique_ptr<backup::Key>() : backup::read_key_file(file);
}

/// Who answers comes first, and the leader, who has the most to do, last of them.
std::vector<std::string> by_leisure(Session& session) {
  std::vector<std::string> idle, leading, silent;
  for (const std::string& endpoint : session.endpoints()) {
    auto client = session.client_of(endpoint);
    const auto status = client ? client->status(session.call()) : Result<Answer<Status>>(fail(client.error()));
    (!status ? silent : status->role == "leader" ? leading : idle).push_back(endpoint);
  }
  idle.insert(idle.end(), leading.begin(), leading.end());
  idle.insert(idle.end(), silent.begin(), silent.end());
  return idle;
}

void print_totals(const Session& session, const std::string& file, const backup::CopyTotals& totals, const backup::Labels& labels) {
  const auto made = static_cast<std::int64_t>(backup::number_in(labels, "made"));
  const std::string time = backup::text_of_time(std::chrono::sys_time<std::chrono::milliseconds>(std::chrono::milliseconds(made)));
  if (session.json())
    return print_json({{"file", file},
                       {"made", time},
                       {"cluster_id", backup::number_in(labels, "cluster")},
                       {"member_id", backup::number_in(labels, "member")},
                       {"revision", totals.revision.value()},
                       {"compacted", totals.compacted.value()},
                       {"index", totals.index.value()},
                       {"term", totals.term.value()},
                       {"keys", totals.keys},
                       {"data_bytes", totals.data_bytes},
                       {"leases", totals.leases},
                       {"sessions", totals.sessions}});
  print_table({{"MADE", "REVISION", "KEYS", "DATA BYTES", "LEASES", "SESSIONS", "FILE"},
               {time, to_string(totals.revision), std::to_string(totals.keys), std::to_string(totals.data_bytes),
                std::to_string(totals.leases), std::to_string(totals.sessions), file}});
}

/// What the end of the file says.
int show_copy(const Session& session, const std::string& file) {
  if (std::error_code ignored; std::filesystem::is_directory(file, ignored) || file.starts_with("s3://"))
    return usage_error(file + " is not a snapshot file; conclave-restore --from shows what a continuous backup holds");
  const auto labels = backup::read_labels(file);
  if (!labels) return report(labels.error());
  print_totals(session, file, backup::totals_in(*labels), *labels);
  return exit_ok;
}

/// A snapshot is written beside its place and renamed when it is complete, and a download may begin again. A stream allows neither,
/// and the rename would replace a pipe, a device or a symbolic link by a regular file.
Result<std::filesystem::path> snapshot_destination(const std::string& file) {
  namespace fs = std::filesystem;
  const std::string advice = "; name a regular file, which appears once the snapshot is complete";
  if (file == "-") return fail(Errc::invalid_argument, "cannot write a snapshot to standard output" + advice);
  std::error_code code;
  const fs::file_status status = fs::status(file, code);
  if (fs::exists(status) && !fs::is_regular_file(status))
    return fail(Errc::invalid_argument, file + (fs::is_directory(status) ? " is a directory" : " is a pipe or device") + advice);
  if (!fs::is_symlink(fs::symlink_status(file, code))) return fs::path(file);
  const fs::path target = fs::canonical(file, code);
  if (code) return fail(Errc::invalid_argument, "cannot follow the symbolic link " + file + ": " + code.message() + advice);
  return target;
}

int run_save(Session& session, const SaveFlags& flags) {
  const auto destination = snapshot_destination(flags.file);
  if (!destination) return usage_error(destination.error().context);
  const auto key = key_in(flags.key_file);
  if (!key) return report(key.error());
  Revision revision;
  if (flags.consistency == "linearizable") {
    RangeOp nothing;
    nothing.keys = Keys::all();
    nothing.limit = 1;
    nothing.keys_only = true;
    const auto now = session.client().range(nothing, {}, session.call());
    if (!now) return report(now.error());
    revision = now->header.revision;
  }
  const auto totals = download_copy(session, by_leisure(session), revision, key->get(), *destination);
  return totals ? show_copy(session, destination->string()) : report(totals.error());
}

int run_verify(const Session& session, const std::string& file, const std::string& key_file) {
  const auto key = key_in(key_file);
  if (!key) return report(key.error());
  const auto totals = backup::verify_copy(file, key->get());
  if (!totals) return report(totals.error());
  return show_copy(session, file);
}

}  // namespace

void add_snapshot(CLI::App& app, Run& run) {
  CLI::App* snapshot =
      app.add_subcommand("snapshot", "Copies of the whole state in a file; conclave-restore makes a cluster of one");
  snapshot->require_subcommand(1);

  auto flags = std::make_shared<SaveFlags>();
  CLI::App* save = snapshot->add_subcommand("save", "Write one: all keys, leases and sessions as they are now, and the history");
  save->add_option("FILE", flags->file, "where to; it appears when it is whole")->required();
  save->add_option("--consistency", flags->consistency, "serializable: as a member has it, also without a majority")
      ->check(CLI::IsMember({"linearizable", "serializable"}));
  save->add_option("--key-file", flags->key_file, "encrypt it with this key, 64 hexadecimal digits of `openssl rand -hex 32`");
  save->callback([flags, &run] { run = [flags](Session& session) { return run_save(session, *flags); }; });

  auto file = std::make_shared<std::string>();
  CLI::App* status = snapshot->add_subcommand("status", "Show what a copy holds, by its end");
  status->add_option("FILE", *file, "the copy")->required();
  status->callback([file, &run] { run = [file](Session& session) { return show_copy(session, *file); }; });
  CLI::App* verify = snapshot->add_subcommand("verify", "Read all of a copy and check each byte");
  verify->add_option("FILE", *file, "the copy")->required();
  auto key_file = std::make_shared<std::string>();
  verify->add_option("--key-file", *key_file, "the key it is encrypted with");
  verify->callback(
      [file, key_file, &run] { run = [file, key_file](Session& session) { return run_verify(session, *file, *key_file); }; });
}

}  // namespace conclave::ctl
