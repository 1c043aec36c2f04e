#include <chrono>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <random>
#include <thread>

#include "commands.hpp"
#include "conclave/backup/key.hpp"
#include "conclave/backup/origin.hpp"
#include "conclave/backup/snapshot_file.hpp"
#include "conclave/backup/times.hpp"
#include "conclave/program/atomic_file.hpp"
#include "print.hpp"

namespace conclave::ctl {
namespace {

using std::chrono::steady_clock;

constexpr auto unreachable_max = std::chrono::seconds(30);  // before the download moves on to the next member
constexpr auto retry_pause = std::chrono::milliseconds(200);
constexpr int attempts_max = 3;  // per member; a restarted member has lost its snapshots

std::uint64_t random_number() {
  std::random_device device;
  return (static_cast<std::uint64_t>(device()) << 32) | device() | 1U;
}

/// Downloads one snapshot from one member.
class SnapshotDownload {
 public:
  SnapshotDownload(Client& member, std::chrono::milliseconds timeout, Revision revision, const backup::Key* key,
                   program::AtomicFile& file)
      : member_(member), timeout_(timeout), revision_(revision), key_(key), file_(file) {}

  Result<backup::SnapshotTotals> run() {
    while (!chunk_.total || offset_ < chunk_.total) {
      auto chunk = next_chunk();
      if (!chunk) return fail(chunk.error());
      ahead_ = request_chunk(offset_ + chunk->bytes.size());
      if (auto stored = store(std::move(*chunk)); !stored) return fail(stored.error());
    }
    static_cast<void>(ahead_.get());  // a request at the end lets the member delete its snapshot
    return finish();
  }

 private:
  std::future<Result<Reply>> request_chunk(std::uint64_t offset) {
    return member_.submit(AdminRequest{AdminRequest::Snapshot{number_, offset, revision_}}, timeout_);
  }

  Result<Response<SnapshotChunk>> next_chunk() {
    std::optional<steady_clock::time_point> failing_since;  // not since the request: this process may have been suspended
    for (;;) {
      if (!ahead_.valid()) ahead_ = request_chunk(offset_);
      auto chunk = response_as<SnapshotChunk>(ahead_.get());
      if (chunk) return chunk;
      const Errc code = chunk.error().code;
      const bool retryable =
          code == Errc::timeout || code == Errc::connection_lost || code == Errc::unknown_outcome || code == Errc::not_sent;
      if (!failing_since) failing_since = steady_clock::now();
      if (!retryable || steady_clock::now() - *failing_since > unreachable_max) return chunk;
      std::this_thread::sleep_for(retry_pause);
    }
  }

  Result<void> store(Response<SnapshotChunk> chunk) {
    out_.clear();
    if (offset_ == 0) {
      labels_ = {{"kind", "copy"},
                 {"cluster", to_string(chunk.header.cluster)},
                 {"member", to_string(chunk.header.member)},
                 {"made", std::to_string(backup::time_now().time_since_epoch().count())}};
      labels_.merge(backup::origin_labels(chunk.timeline, chunk.settings));
      writer_.begin(labels_, out_, key_);
    }
    if (chunk.offset != offset_ || chunk.bytes.empty())
      return fail(Errc::malformed, "the member sent a snapshot chunk that is empty or has the wrong offset");
    if (auto good = check_.feed(chunk.bytes); !good) return fail(good.error());
    writer_.add(chunk.bytes, out_);
    offset_ += chunk.bytes.size();
    chunk_ = std::move(chunk);
    return file_.append(out_);
  }

  Result<backup::SnapshotTotals> finish() {
    const auto totals = check_.finish();
    if (!totals) return totals;
    labels_.merge(backup::labels_of(*totals));
    std::string out;
    writer_.finish(labels_, out);
    if (auto written = file_.append(out); !written) return fail(written.error());
    if (auto done = file_.commit(); !done) return fail(done.error());
    return totals;
  }

  Client& member_;
  std::chrono::milliseconds timeout_;
  Revision revision_;
  const backup::Key* key_;
  program::AtomicFile& file_;
  std::uint64_t number_ = random_number();
  std::uint64_t offset_ = 0;
  SnapshotChunk chunk_;               // the latest chunk
  std::future<Result<Reply>> ahead_;  // the next chunk travels while the latest is written
  std::string out_;
  backup::ChecksummedWriter writer_;
  backup::SnapshotCheck check_;
  backup::Labels labels_;
};

/// Downloads a snapshot that includes `revision` into `path`, which appears only once it is complete. Resumes after a lost
/// connection, and restarts at the next endpoint when a member is gone.
Result<backup::SnapshotTotals> download_snapshot(const Session& session, const std::vector<std::string>& endpoints,
                                                 Revision revision, const backup::Key* key, const std::filesystem::path& path) {
  auto file = program::AtomicFile::create(path, {.suffix = ".part", .mode = 0600});
  if (!file) return fail(file.error());
  Error last{Errc::invalid_argument, "no endpoints to download the snapshot from; set --endpoints"};
  for (const std::string& endpoint : endpoints) {
    auto member = session.client_of(endpoint, true);
    if (!member) return fail(member.error());
    for (int attempt = 0; attempt < attempts_max && (attempt == 0 || last.code == Errc::cancelled); ++attempt) {
      auto totals = SnapshotDownload(*member, session.timeout(), revision, key, *file).run();
      if (totals || totals.error().code == Errc::io_error) return totals;
      last = {totals.error().code, endpoint + ": " + totals.error().context};
      if (auto emptied = file->truncate(); !emptied) return fail(emptied.error());
    }
  }
  return fail(last);
}

struct SaveFlags {
  std::string file;
  std::string key_file;
  std::string consistency = "linearizable";
};

/// Returns null if no key file was given.
Result<std::unique_ptr<backup::Key>> key_in(const std::string& file) {
  return file.empty() ? std::unique_ptr<backup::Key>() : backup::read_key_file(file);
}

/// Orders the endpoints for the download: followers, then the leader (the busiest member), then unreachable members.
std::vector<std::string> download_order(Session& session) {
  std::vector<std::string> followers, leaders, unreachable;
  for (const std::string& endpoint : session.endpoints()) {
    auto client = session.client_of(endpoint);
    const auto status = client ? client->status(session.call()) : Result<Answer<Status>>(fail(client.error()));
    (!status ? unreachable : status->role == "leader" ? leaders : followers).push_back(endpoint);
  }
  followers.insert(followers.end(), leaders.begin(), leaders.end());
  followers.insert(followers.end(), unreachable.begin(), unreachable.end());
  return followers;
}

void print_totals(const Session& session, const std::string& file, const backup::SnapshotTotals& totals,
                  const backup::Labels& labels) {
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

/// Prints the summary stored in the file's trailer.
int print_summary(const Session& session, const std::string& file) {
  if (std::error_code ignored; std::filesystem::is_directory(file, ignored) || file.starts_with("s3://"))
    return usage_error(file + " is not a snapshot file; conclave-restore --from shows what a continuous backup holds");
  const auto labels = backup::read_labels(file);
  if (!labels) return report(labels.error());
  print_totals(session, file, backup::totals_in(*labels), *labels);
  return exit_ok;
}

/// A snapshot is written to a temporary file and renamed when it is complete, and a download may restart. A stream allows neither,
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
  const auto totals = download_snapshot(session, download_order(session), revision, key->get(), *destination);
  return totals ? print_summary(session, destination->string()) : report(totals.error());
}

int run_verify(const Session& session, const std::string& file, const std::string& key_file) {
  const auto key = key_in(key_file);
  if (!key) return report(key.error());
  const auto totals = backup::verify_snapshot(file, key->get());
  if (!totals) return report(totals.error());
  return print_summary(session, file);
}

}  // namespace

void add_snapshot(CLI::App& app, Run& run) {
  CLI::App* snapshot = app.add_subcommand("snapshot", "Save and inspect snapshot files; restore one with conclave-restore");
  snapshot->require_subcommand(1);

  auto flags = std::make_shared<SaveFlags>();
  CLI::App* save =
      add_verb(*snapshot, run, "save", "Save a snapshot of all keys, leases, sessions and history to a file", flags, run_save);
  save->add_option("FILE", flags->file, "Output file; it is created only once the snapshot is complete")->required();
  save->add_option("--consistency", flags->consistency,
                   "Read consistency: linearizable (default), or serializable, which needs no quorum but may be stale")
      ->check(CLI::IsMember({"linearizable", "serializable"}));
  save->add_option("--key-file", flags->key_file,
                   "Encrypt the snapshot with the key in this file (64 hex digits, from `openssl rand -hex 32`)");

  auto file = std::make_shared<std::string>();
  CLI::App* status = snapshot->add_subcommand("status", "Print the revision and key count of a snapshot file without verifying it");
  status->add_option("FILE", *file, "Snapshot file")->required();
  status->callback([file, &run] { run = [file](Session& session) { return print_summary(session, *file); }; });
  CLI::App* verify = snapshot->add_subcommand("verify", "Read a whole snapshot file and verify its checksums");
  verify->add_option("FILE", *file, "Snapshot file")->required();
  auto key_file = std::make_shared<std::string>();
  verify->add_option("--key-file", *key_file, "File that contains the key of an encrypted snapshot");
  verify->callback(
      [file, key_file, &run] { run = [file, key_file](Session& session) { return run_verify(session, *file, *key_file); }; });
}

}  // namespace conclave::ctl
