#include "conclave/storage/storage.hpp"

#include <algorithm>
#include <future>
#include <optional>
#include <thread>
#include <utility>

#include "async_work.hpp"
#include "catch_up.hpp"
#include "completions.hpp"
#include "conclave/base/assert.hpp"
#include "conclave/storage/check.hpp"
#include "conclave/codec/batch_codec.hpp"
#include "conclave/storage/first_state.hpp"
#include "disk_watch.hpp"
#include "durable_mark.hpp"
#include "file_log_store.hpp"
#include "identity.hpp"
#include "install_slot.hpp"
#include "log_writer.hpp"
#include "machine_loader.hpp"
#include "new_directory.hpp"
#include "scrubber.hpp"
#include "shared_index.hpp"
#include "state_thread.hpp"
#include "wt_snapshot_store.hpp"
#include "wt_state_store.hpp"

namespace conclave::storage {
namespace {

std::string config_of(const Options& options) {
  return "create,config_base=false,use_environment=false,mmap=false,statistics=(none),session_max=64"
         ",cache_size=" +
         std::to_string(options.cache_bytes) +
         ",log=(enabled=false),transaction_sync=(enabled=false,method=fsync),checkpoint=(wait=0,log_size=0)";
}

/// The directories and the connection, before anything is read.
struct Ground {
  DataDirectory directory;
  DurableMark mark;
  std::unique_ptr<SegmentDirectory> segments;
  std::unique_ptr<WtConnection> connection;
  DiskWatch disk;
};

/// Crash argument: a database that WiredTiger was making when the process died may not open again. So it is made beside its place,
/// closed, and renamed: there is none, or a whole one. That includes its first table, because a creation that fails late leaves the table
/// in WiredTiger's metadata and deletes its file, which would look like damage.
Result<void> create_database(const std::filesystem::path& root, const Options& options, LogSink& log) {
  const auto beside = root / "db.new";
  if (auto done = empty_directory(beside); !done.has_value()) return done;
  auto connection = WtConnection::open(beside, config_of(options), log);
  if (!connection.has_value()) return fail(connection.error());
  auto created = (*connection)->session().and_then([](WtSession session) { return create_state_table(session, 1); });
  auto closed = (*connection)->close();
  if (!created.has_value()) return created;
  if (!closed.has_value()) return closed;
  if (auto done = rename_file(beside, root / "db"); !done.has_value()) return done;
  return sync_directory(root);
}

/// What is missing is made, unless something was acknowledged that it held.
Result<void> make_missing(const std::filesystem::path& root, const DurableMark& mark, const Options& options, LogSink& log) {
  for (const std::string name : {"db", "log"}) {
    const auto there = is_there(root / name);
    if (!there.has_value()) return fail(there.error());
    if (*there) continue;
    if (mark.sequence() != 0) {
      return fail(Errc::corruption,
                  std::to_string(mark.sequence()) + " log writes were acknowledged, but there is no " + (root / name).string());
    }
    auto done = name == "db" ? create_database(root, options, log) : create_log(root, options.log_file_bytes, options.bootstrap);
    if (!done.has_value()) return done;
  }
  // Without them WiredTiger would create an empty database, and the files beside it would be removed as needless.
  for (const char* name : {"WiredTiger", "WiredTiger.turtle", "WiredTiger.wt"}) {
    if (const auto file = File::open_expected(root / "db" / name, File::Mode::read); !file.has_value()) return fail(file.error());
  }
  return {};
}

/// WiredTiger's threads take over what the system knows of the thread that opens the connection.
Result<std::unique_ptr<WtConnection>> open_database(const std::filesystem::path& path, const Options& options, LogSink& log) {
  // At the low priority of the thread below, the calibration would take ten times as long on a busy machine.
  prepare_database_library().wait();
  AsyncWork<Result<std::unique_ptr<WtConnection>>> opened([&] {
    if (options.on_background_thread) options.on_background_thread();
    return WtConnection::open(path, config_of(options), log);
  });
  return opened.get();
}

Result<Ground> open_ground(const Options& options, LogSink& log) {
  auto directory = open_directory(options.directory, options.owner, options.incarnation);
  if (!directory.has_value()) return fail(directory.error());
  auto segments = std::make_unique<SegmentDirectory>(directory->root / "log", options.log_file_bytes);
  DiskWatch disk(options.directory, options.disk, *segments);
  if (auto done = disk.drop_ballast_if_full(); !done.has_value()) return fail(done.error());
  auto mark = DurableMark::open(directory->root);
  if (!mark.has_value()) return fail(mark.error());
  std::error_code ignored;
  std::filesystem::remove_all(directory->root / "snapshots", ignored);  // what 0.2.0 or earlier has staged
  if (auto done = make_missing(directory->root, *mark, options, log); !done.has_value()) return fail(done.error());
  // WiredTiger's files follow the umask, and hold the password hashes. Only the owner of a directory may change its mode.
  std::filesystem::permissions(directory->root / "db", std::filesystem::perms::others_all, std::filesystem::perm_options::remove, ignored);
  auto connection = open_database(directory->root / "db", options, log);
  if (!connection.has_value()) return fail(connection.error());
  return Ground{std::move(*directory), std::move(*mark), std::move(segments), std::move(*connection), std::move(disk)};
}

/// What is read from log and database, and the handles to go on with.
struct Found {
  RecoveredLog log;
  std::unique_ptr<LogIndex> index = std::make_unique<LogIndex>();
  std::optional<StateWriter> state;
  std::unique_ptr<mvcc::Machine> machine;
  raft::EntryId checkpoint;  // what the table held
  Index settled;             // what the machine may go on to without the engine
  std::uint64_t next_generation = 0;
  std::optional<Error> damage;  // in the history
};

/// Tables of other generations are of snapshots that were received and not installed, or of the state before an installed one.
Result<std::uint64_t> drop_other_generations(WtConnection& connection, WtSession& session, std::uint64_t current) {
  const auto generations = state_generations(session);
  if (!generations.has_value()) return fail(generations.error());
  std::uint64_t next = current + 1;
  bool has_current = false;
  for (const auto generation : *generations) {
    next = std::max(next, generation + 1);
    has_current = has_current || generation == current;
    if (generation == current) continue;
    if (auto done = drop_state_table(connection, session, generation); !done.has_value()) return fail(done.error());
  }
  if (!has_current && current != 1) {
    return fail(Errc::corruption, "table state_" + std::to_string(current) + ", which the log names as the state, is missing");
  }
  if (auto done = keep_state_files(connection, current); !done.has_value()) return fail(done.error());
  return next;
}

/// The order matters: the head tells what the rest must be.
Result<Found> read_all(const Options& options, Ground& ground) {
  auto& connection = *ground.connection;
  auto session = connection.session();
  if (!session.has_value()) return fail(session.error());
  const auto head = read_head(*ground.segments);
  if (!head.has_value()) return fail(head.error());
  if (auto done = check_mark(ground.mark, *head); !done.has_value()) return fail(done.error());

  Found found;
  const auto next = drop_other_generations(connection, *session, head->generation);
  if (!next.has_value()) return fail(next.error());
  found.next_generation = *next;
  auto table = StateTable::open(connection, head->generation);
  if (!table.has_value()) return fail(table.error());
  const auto stored = table->meta();
  if (!stored.has_value()) return fail(stored.error());
  found.settled = *stored ? (*stored)->applied : Index();
  if (options.batches != nullptr) found.settled = std::max(found.settled, std::min(ground.mark.settled(), head->last.index));
  AsyncWork<Result<RecoveredLog>> recovering([&] { return recover_log(*ground.segments, *found.index, found.settled, options.keep_log_bytes); });
  auto machine = load_machine(*table, options.machine, &found.damage);
  if (!machine.has_value()) return fail(machine.error());
  found.machine = std::move(*machine);
  const mvcc::MetaRow meta = found.machine->meta();
  found.checkpoint = {meta.applied_term, meta.applied};
  auto log = recovering.get();
  if (!log.has_value()) return fail(log.error());
  if (log->head.last.index < meta.applied) {
    return fail(Errc::corruption,
                "the log ends at index " + to_string(log->head.last.index) + ", but the state is at " + to_string(meta.applied));
  }
  found.log = std::move(*log);
  if (auto done = session->checkpoint(); !done.has_value()) return fail(done.error());
  table->checkpointed();
  for (Result<bool> more = true; more.has_value() && *more;) {
    more = table->remove_some();
    if (!more.has_value()) return fail(more.error());
  }
  found.state.emplace(std::move(*table), meta, options.chunk_bytes);
  return found;
}

/// The greatest cluster time in state and log. A batch that does not decode is not judged here: it may never be committed.
raft::Stamp newest_stamp(const Found& found) {
  auto newest = found.machine->stamp();
  for (const auto& entry : found.log.entries) {
    const auto* payload = std::get_if<Bytes>(&entry->body);
    if (payload == nullptr || entry->id.index <= found.machine->applied()) continue;
    if (const auto stamp = codec::stamp_of(*payload)) newest = std::max(newest, *stamp);
  }
  return raft::Stamp(static_cast<std::uint64_t>(to_millis(newest)));
}

engine::Recovered recovered_of(Found& found, const std::filesystem::path& root) {
  engine::Recovered recovered;
  recovered.db_size = disk_usage(root);
  recovered.raft.hard_state = found.log.head.hard_state;
  recovered.raft.snapshot = found.log.base;
  recovered.raft.membership = found.log.base ? found.log.base->membership : found.log.memberships.at(Index(0));
  recovered.raft.stamp = newest_stamp(found);
  recovered.raft.entries = std::move(found.log.entries);
  recovered.raft.applied = found.machine->applied();
  recovered.checkpoint = found.checkpoint;
  recovered.machine = std::move(found.machine);
  return recovered;
}

/// Rows on their way into a table, some at a time.
class RowsInto {
 public:
  RowsInto(StateTable& table, std::size_t bytes_max) : table_(table), bytes_max_(bytes_max) {}

  Result<void> add(codec::Table kind, ByteView key, ByteView value) {
    std::string row = state_key(kind, key);
    if (row <= last_) return fail(Errc::corruption, "the rows of the state are out of order");
    last_ = row;
    bytes_ += row.size() + value.size();
    rows_.emplace_back(std::move(row), value);
    return bytes_ < bytes_max_ ? Result<void>() : write();
  }
  Result<void> finish() {
    if (auto done = write(); !done.has_value()) return done;
    return writing_->get();
  }

 private:
  /// Beside the caller, who reads the next rows while these wait for the disk. Gives the outcome of those before.
  Result<void> write() {
    if (auto done = writing_ ? writing_->get() : Result<void>(); !done.has_value()) return done;
    bytes_ = 0;
    writing_.emplace([&table = table_, rows = std::exchange(rows_, {})]() mutable {
      return table.import(std::move(rows));
    });
    return {};
  }

  std::optional<AsyncWork<Result<void>>> writing_;  // its destructor waits
  StateTable& table_;
  std::size_t bytes_max_;
  std::vector<std::pair<std::string, std::string>> rows_;
  std::size_t bytes_ = 0;
  std::string last_;
};

/// Crash argument: that of a received snapshot. The table is in a checkpoint before a record of the log names it.
Result<void> begin_with(const Options& options, Ground& ground, const raft::SnapshotMeta& meta, Term term, const GiveRows& rows) {
  const auto found = read_all(options, ground);
  if (!found.has_value()) return fail(found.error());
  if (found->log.head.sequence != 0) return fail(Errc::already_exists, options.directory.string() + " already contains data; use an empty directory");
  auto table = StateTable::open(*ground.connection, found->next_generation);
  if (!table.has_value()) return fail(table.error());
  RowsInto into(*table, options.chunk_bytes);
  const auto given = rows([&](codec::Table kind, ByteView key, ByteView value) { return into.add(kind, key, value); });
  if (!given.has_value()) return given;
  if (auto done = into.finish(); !done.has_value()) return done;
  if (auto done = table->end_rows(); !done.has_value()) return done;
  if (auto done = table->flush(); !done.has_value()) return done;
  if (auto done = table->session().checkpoint(); !done.has_value()) return done;

  InstallSlot slot;
  slot.put({meta.last, found->next_generation});
  const Progress progress;
  auto writer = LogWriter::open({*ground.segments, *found->index, ground.mark, slot, progress}, found->log);
  if (!writer.has_value()) return fail(writer.error());
  raft::Write write;
  write.id = raft::WriteId(1);
  write.hard_state = raft::HardState{std::max(term, meta.last.term), std::nullopt};
  write.install_snapshot = meta;
  const auto written = writer->execute({&write, 1});
  return written.has_value() ? ground.mark.sync() : fail(written.error());
}

}  // namespace

Result<void> write_first_state(const Options& options, const raft::SnapshotMeta& meta, Term term, const GiveRows& rows,
                               LogSink& log) {
  return fill_directory(options.directory, [&](const std::filesystem::path& staging) -> Result<void> {
    Options staged = options;
    staged.directory = staging;
    if (staged.incarnation.is_zero()) {
      staged.incarnation = draw_incarnation();
      std::error_code ignored;  // reserve_incarnation() would take this for a member's own restore
      std::filesystem::remove(options.directory / "INCARNATION", ignored);
    }
    // A later directory of this member may receive this snapshot, and must not take the vote in it for its own.
    raft::SnapshotMeta recorded = meta;
    for (raft::Member& member : recorded.membership.members)
      if (member.id == staged.owner.member) member.incarnation = staged.incarnation;
    auto ground = open_ground(staged, log);
    if (!ground.has_value()) return fail(ground.error());
    auto begun = begin_with(staged, *ground, recorded, term, rows);
    const auto closed = ground->connection->close();
    return begun.has_value() ? closed : begun;
  });
}

struct Storage::Parts {
  Parts(Ground opened, LogSink& sink_log, Storage::Sink sink)
      : ground(std::move(opened)), completions(std::move(sink), sink_log), thread(completions) {}

  Ground ground;
  Completions completions;
  InstallSlot slot;
  Progress progress;
  std::optional<Index> loaded;  // nothing in a new directory, whose first note marks the beginning of its history
  std::chrono::steady_clock::time_point loaded_at = std::chrono::steady_clock::now();
  std::unique_ptr<LogIndex> index;
  StateThread thread;
  std::optional<WtStateStore> state;
  std::optional<WtSnapshotStore> snapshots;
  std::optional<Scrubber> scrubber;
  std::mutex log_mutex;  // the log ends before the state thread, whose scrubber may use it
  std::unique_ptr<FileLogStore> log;

  Result<void> build(const Options& options, Found& found, LogSink& log_sink);
  Result<void> tick();
};

Result<void> Storage::Parts::build(const Options& options, Found& found, LogSink& log_sink) {
  auto& connection = *ground.connection;
  if (auto done = raise_format(ground.directory); !done.has_value()) return done;
  // What is reported as recovered counts as acknowledged.
  const auto applied = found.machine->applied();
  if (auto done = ground.mark.advance(found.log.head.sequence, applied); !done.has_value()) return done;
  if (auto done = ground.mark.sync(); !done.has_value()) return done;

  progress.checkpoint.raise(found.checkpoint.index);
  progress.settled.raise(applied);
  auto memberships = found.log.memberships;
  memberships.truncate(applied.next());  // later ones are not known to be committed; the engine tells them again
  memberships.forget_before(found.checkpoint.index);
  auto times = RevisionTimes::open(ground.directory.root);
  if (!times.has_value()) return fail(times.error());
  const auto seal_log = [this](FileLogStore::Sealed done) {
    const std::scoped_lock lock(log_mutex);
    if (log != nullptr) log->seal(std::move(done));
  };
  state.emplace(WtStateStore::Parts{std::move(*found.state), ground.directory.root, options.dirty_bytes_max, options.chunk_bytes,
                                    std::move(*times), options.purge_pause, seal_log},
                progress, ground.disk, thread, completions);
  snapshots.emplace(WtSnapshotStore::Parts{ground.directory.root, options.machine, options.chunk_bytes,
                                           found.next_generation, std::move(memberships), [this] { return scrubber->lacks_history(); },
                                           options.release_free_memory},
                    connection, *state, slot, thread, completions, log_sink);
  if (last_write_millis(ground.directory.root)) loaded = state->writer().handed().applied;
  index = std::move(found.index);
  auto writer = LogWriter::open({*ground.segments, *index, ground.mark, slot, progress}, found.log);
  if (!writer.has_value()) return fail(writer.error());
  const auto abandon_log = [this](std::uint64_t segment) {
    const std::scoped_lock lock(log_mutex);
    if (log != nullptr) log->abandon(segment);
  };
  scrubber.emplace(Scrubber::Parts{ground.directory, ground.mark, *ground.segments, *index, abandon_log, *state, thread, completions, log_sink,
                                   options.scrub_interval, options.chunk_bytes});
  if (found.damage) static_cast<void>(completions.survive(*found.damage));
  const std::scoped_lock lock(log_mutex);
  thread.start(options.on_background_thread, [this] { return tick(); }, [this] { return scrubber->step(); });
  log = std::make_unique<FileLogStore>(std::move(*writer), *ground.segments, *index, completions, options);
  if (found.log.base) log->cut(found.log.base->last);
  return {};
}

Result<void> Storage::Parts::tick() {
  if (state->room().low) ground.segments->drop_extra_spares();
  if (auto done = snapshots->tick(); !done.has_value()) return done;
  // A member may load its data only to find its timeline replaced. Its last writes must not get the time of that start.
  if (state->writer().handed().applied != loaded || std::chrono::steady_clock::now() >= loaded_at + seconds(10)) state->note_time();
  state->look_for_purge();
  state->write_if_due();  // an engine that waits for the backlog to shrink hands over nothing that would start it
  return ground.mark.sync();
}

std::shared_future<void> prepare_database_library() {
  static const std::shared_future<void> prepared = std::async(std::launch::async, [] {
    WT_EVENT_HANDLER silent{};
    silent.handle_error = [](WT_EVENT_HANDLER*, WT_SESSION*, int, const char*) { return 0; };
    WT_CONNECTION* connection = nullptr;
    // It calibrates first, and rejects the unknown option before it touches a file.
    const int code = wiredtiger_open(nullptr, &silent, "no_such_option", &connection);
    CONCLAVE_ASSERT(code != 0);
  });
  return prepared;
}

Result<Opened> Storage::open(Options options, LogSink& log, Sink sink) {
  auto ground = open_ground(options, log);
  if (!ground.has_value()) return fail(ground.error());
  auto found = read_all(options, *ground);
  if (!found.has_value()) {
    static_cast<void>(ground->connection->close());  // nothing was changed that a checkpoint could make worse
    return fail(found.error());
  }
  if (options.batches != nullptr) {
    options.release_free_memory();  // the loading threads' buffers, which a large delete could not use
    // Where this fails the table may be half written: the connection is abandoned.
    auto done = catch_up(*found->index, found->settled, *options.batches, *found->machine, *found->state, ground->disk, options.dirty_bytes_max);
    if (!done.has_value()) return fail(done.error());
  }
  ground->segments->drop_from_cache();  // or each direct write to a reused file would have to
  const auto incarnation = ground->directory.identity.incarnation;
  const bool fresh = found->log.head.sequence == 0;
  auto parts = std::make_unique<Parts>(std::move(*ground), log, std::move(sink));
  if (auto done = parts->build(options, *found, log); !done.has_value()) return fail(done.error());
  return Opened{std::unique_ptr<Storage>(new Storage(std::move(parts))), recovered_of(*found, options.directory), incarnation, fresh};
}

Storage::Storage(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}

Storage::~Storage() {
  {
    const std::scoped_lock lock(parts_->log_mutex);
    parts_->log.reset();
  }
  auto& state = *parts_->state;
  parts_->thread.stop([&state] { return state.finish(); });
  parts_->snapshots.reset();
  parts_->state.reset();
  if (!parts_->completions.failed()) static_cast<void>(parts_->ground.connection->close());
}

engine::LogStore& Storage::log() { return *parts_->log; }
engine::StateStore& Storage::state() { return *parts_->state; }
engine::SnapshotStore& Storage::snapshots() { return *parts_->snapshots; }
engine::Scrub& Storage::scrub() { return *parts_->scrubber; }
bool Storage::claim_log(bool has_time) { return parts_->log->claim(has_time); }
void Storage::write_log() { parts_->log->write_claimed(); }

}  // namespace conclave::storage
