#include "wt_snapshot_store.hpp"

#include <algorithm>
#include <utility>

#include "conclave/base/assert.hpp"
#include "disk_watch.hpp"

namespace conclave::storage {

WtSnapshotStore::WtSnapshotStore(Parts parts, WtConnection& connection, WtStateStore& state, InstallSlot& slot, StateThread& thread,
                                 Completions& completions, LogSink& log)
    : parts_(std::move(parts)),
      connection_(connection),
      state_(state),
      slot_(slot),
      thread_(thread),
      completions_(completions),
      log_(log) {}

void WtSnapshotStore::read(const raft::SnapshotRead& request, engine::SnapshotContent content) {
  thread_.post([this, request, content] { return answer_read({request, content}); });
}

void WtSnapshotStore::release(MemberId peer) {
  thread_.post([this, peer]() -> Result<void> {
    images_.erase(peer);
    waiting_.erase(peer);
    return {};
  });
}

void WtSnapshotStore::store(raft::SnapshotReceived chunk, engine::LoadKeys keys) {
  thread_.post([this, chunk = std::move(chunk), keys] { return take_chunk(chunk, keys); });
}

void WtSnapshotStore::load_installed(const raft::SnapshotMeta& meta) {
  thread_.post([this, meta] { return install(meta); });
}

void WtSnapshotStore::set_membership(Index from, const raft::Membership& membership) {
  thread_.post([this, from, membership]() -> Result<void> {
    parts_.memberships.set(from, membership);
    parts_.memberships.forget_before(state_.writer().meta().applied);  // images are made at that index or later
    return {};
  });
}

// --- Sending
// ------------------------------------------------------------------------------------------------------------------------

/// Pins the state for one peer that waits, and finds the size of its snapshot.
class WtSnapshotStore::ImageJob final : public Job {
 public:
  ImageJob(WtSnapshotStore& store, MemberId peer) : store_(store), peer_(peer) {}

  Result<bool> step() override {
    const auto waiting = store_.waiting_.find(peer_);
    if (waiting == store_.waiting_.end()) return false;
    if (!image_) return begin(waiting->second);
    if (generation_ != store_.state_.writer().table().generation()) return finish(nullptr);
    if (auto done = store_.state_.write_history_early(); !done.has_value()) return fail(done.error());
    const auto more = image_->measure_some();
    if (!more.has_value()) return store_.completions_.survive(more.error()).and_then([&] { return finish(nullptr); });
    if (*more) return true;
    // A peer that has asked for another snapshot meanwhile asks again.
    const bool fits = waiting->second.at_least <= image_->meta().last.index && waiting->second.content == image_->content();
    return finish(fits ? image_ : nullptr);
  }

 private:
  Result<bool> begin(const Request& request) {
    if (const auto known = store_.image_for(request)) return finish(known);
    const bool with_history = request.content == engine::SnapshotContent::history;
    if (with_history && store_.parts_.lacks_history()) return finish(nullptr);
    if (!std::exchange(merged_, true)) store_.state_.merge();
    if (!store_.state_.has_room()) return finish(nullptr);
    const auto more = store_.state_.step_to_clean();
    if (!more.has_value() || *more) return more;
    const auto& meta = store_.state_.writer().meta();
    if (meta.applied.is_zero() || meta.applied < request.at_least) return finish(nullptr);
    StateTable& table = store_.state_.writer().table();
    auto pinned = table.pin(meta.compacted, with_history);
    if (!pinned.has_value()) return fail(pinned.error());
    const raft::SnapshotMeta snapshot{{meta.applied_term, meta.applied}, store_.parts_.memberships.at(meta.applied), 0};
    image_ = std::make_shared<SnapshotImage>(table, std::move(*pinned), snapshot, request.content, store_.parts_.chunk_bytes);
    generation_ = table.generation();
    return true;
  }

  Result<bool> finish(const std::shared_ptr<SnapshotImage>& image) {
    return store_.send_chunk(image, store_.waiting_.extract(peer_).mapped()).transform([] { return false; });
  }

  WtSnapshotStore& store_;
  MemberId peer_;
  bool merged_ = false;
  std::shared_ptr<SnapshotImage> image_;
  std::uint64_t generation_ = 0;
};

std::shared_ptr<SnapshotImage> WtSnapshotStore::image_for(const Request& request) const {
  if (request.meta) {
    const auto pinned = images_.find(request.peer);
    if (pinned == images_.end() || pinned->second->meta() != *request.meta) return nullptr;
    // The peer may have been rolled back to a program that cannot read it.
    return pinned->second->content() <= request.content ? pinned->second : nullptr;
  }
  std::shared_ptr<SnapshotImage> newest;
  for (const auto& [peer, image] : images_) {
    const auto index = image->meta().last.index;
    if (image->content() == request.content && index >= request.at_least && (!newest || newest->meta().last.index < index)) newest = image;
  }
  return newest;
}

Result<void> WtSnapshotStore::answer_read(const Request& request) {
  if (const auto image = image_for(request); image || request.meta) return send_chunk(image, request);
  if (waiting_.insert_or_assign(request.peer, request).second) thread_.add(std::make_unique<ImageJob>(*this, request.peer));
  return {};
}

/// Writes wait while a chunk passes through the loop or the disk, so beside writers chunks are small. They grow with the round
/// trip, or a distant member would never catch up.
std::size_t WtSnapshotStore::chunk_bytes_for(const Request& request) {
  constexpr std::size_t bytes_min = 256 << 10;
  constexpr std::size_t bytes_per_millisecond = 16 << 10;
  const auto now = std::chrono::steady_clock::now();
  const auto round_trip = static_cast<std::size_t>((now - std::exchange(last_chunk_, now)) / std::chrono::milliseconds(1));
  if (!thread_.has_writers()) return request.bytes_max;
  return std::min(request.bytes_max, std::max(bytes_min, round_trip * bytes_per_millisecond));
}

/// Without an image it answers that there is no chunk.
Result<void> WtSnapshotStore::send_chunk(const std::shared_ptr<SnapshotImage>& image, const Request& request) {
  engine::SnapshotChunkRead answer{request.peer, std::nullopt};
  if (image) {
    images_[request.peer] = image;
    auto chunk = image->chunk(request.offset, chunk_bytes_for(request));
    answer.damaged = !chunk.has_value();
    if (answer.damaged) {
      if (auto survived = completions_.survive(chunk.error()); !survived.has_value()) return survived;
      std::erase_if(images_, [&](const auto& pinned) { return pinned.second == image; });
    } else {
      answer.chunk = std::move(*chunk);
    }
  }
  // Receivers that share an image would discard each other's chunks.
  const auto uses_image = [&](const auto& pinned) { return pinned.second == image; };
  const bool reads_ahead = answer.chunk && !answer.chunk->done && !thread_.has_writers() && std::ranges::count_if(images_, uses_image) == 1;
  completions_.report(std::move(answer));
  if (reads_ahead) image->read_ahead(request.offset + request.bytes_max, request.bytes_max);
  return {};
}

// --- Receiving
// ----------------------------------------------------------------------------------------------------------------------

/// Makes the table of a complete receipt durable.
class WtSnapshotStore::LoadJob final : public Job {
 public:
  explicit LoadJob(WtSnapshotStore& store) : store_(store) {}

  Result<bool> step() override {
    if (!store_.receipt_ || !store_.receipt_->has_all()) return false;  // a newer receipt began
    // A checkpoint takes in all tables, so the current state must be whole as well.
    if (!store_.state_.has_room())
      return store_.refuse(store_.receipt_->meta().last, Error{Errc::no_space, "its checkpoint does not fit on the disk"}).transform([] { return false; });
    const auto more = store_.state_.step_to_clean();
    if (!more.has_value() || *more) return more;
    return finish(*std::exchange(store_.receipt_, nullptr));
  }

 private:
  /// Crash argument: the checkpoint makes the whole table durable before anybody is told that it is complete. Until a log write
  /// names its generation it is not the state, and the next start drops it.
  Result<bool> finish(SnapshotReceipt& receipt) {
    if (auto done = receipt.table().flush(); !done.has_value()) return fail(done.error());
    auto machine = receipt.take_machine();
    if (auto done = store_.state_.write_checkpoint(); !done.has_value()) return fail(done.error());
    if (store_.loaded_) store_.superseded_.push_back(store_.loaded_->table.generation());
    if (!receipt.has_keys()) machine.reset();
    const auto& meta = receipt.meta();
    store_.loaded_ = std::make_unique<Loaded>(Loaded{meta, std::move(receipt.table()), std::move(machine)});
    store_.slot_.put({meta.last, store_.loaded_->table.generation()});
    store_.completions_.report(engine::SnapshotStored{meta.last, meta.total_bytes, true, true});
    return false;
  }

  WtSnapshotStore& store_;
};

Result<void> WtSnapshotStore::drop_receipt() {
  if (!receipt_) return {};
  const auto generation = receipt_->table().generation();
  receipt_.reset();
  return drop_table(generation);
}

/// Nobody says that a transfer was abandoned, and its receipt holds a part of the state in memory.
Result<void> WtSnapshotStore::tick() {
  constexpr unsigned idle_seconds_max = 300;
  return receipt_ && !receipt_->has_all() && ++idle_seconds_ > idle_seconds_max ? drop_receipt() : Result<void>();
}

Result<void> WtSnapshotStore::refuse(raft::EntryId last, const Error& why) {
  log_.warning("a received snapshot was refused", {{"index", last.index.value()}, {"error", why.message()}});
  completions_.report(engine::SnapshotStored{last, 0, false, false});
  return drop_receipt();
}

Result<void> WtSnapshotStore::take_chunk(const raft::SnapshotReceived& chunk, engine::LoadKeys keys) {
  const auto size = chunk.bytes.size();
  if (chunk.meta.total_bytes == 0 || chunk.offset > chunk.meta.total_bytes || size > chunk.meta.total_bytes - chunk.offset ||
      chunk.done != (chunk.offset + size == chunk.meta.total_bytes)) {
    return refuse(chunk.meta.last, Error{Errc::malformed, "a snapshot chunk does not fit the announced size"});
  }
  const bool same = receipt_ && receipt_->meta() == chunk.meta;
  if (same && receipt_->has_all()) return {};  // a repeat; the answer comes when it is durable
  if (chunk.offset == 0 && size > 0) {
    if (auto done = drop_receipt(); !done.has_value()) return done;
  } else if (!same || chunk.offset != receipt_->size()) {
    completions_.report(engine::SnapshotStored{chunk.meta.last, same ? receipt_->size() : 0, false, true});
    return {};
  }
  const auto needed = chunk.meta.total_bytes - chunk.offset;
  if (const auto room = state_.room().for_state; needed > room) {
    return refuse(chunk.meta.last, Error{Errc::no_space, "the snapshot needs " + std::to_string(needed - room) +
                                                             " bytes more disk space than this member can spare"});
  }
  return append(chunk, keys);
}

Result<void> WtSnapshotStore::append(const raft::SnapshotReceived& chunk, engine::LoadKeys keys) {
  if (!receipt_) {
    auto table = StateTable::open(connection_, parts_.next_generation++);
    if (!table.has_value()) return fail(table.error());
    receipt_ = std::make_unique<SnapshotReceipt>(chunk.meta, std::move(*table), parts_.machine, keys);
  }
  idle_seconds_ = 0;
  receipt_->append(chunk.bytes.view());
  if (receipt_->bad()) return refuse(chunk.meta.last, *receipt_->bad());
  // The next chunk travels while this one is written. Only the last answer promises that anything is durable.
  if (!receipt_->has_all()) completions_.report(engine::SnapshotStored{chunk.meta.last, receipt_->size(), false, true});
  if (auto done = receipt_->write(parts_.chunk_bytes); !done.has_value()) return done;
  if (receipt_->bad()) return refuse(chunk.meta.last, *receipt_->bad());
  if (receipt_->has_all()) thread_.add(std::make_unique<LoadJob>(*this));
  return {};
}

/// The log's write with install_snapshot is durable: what remains is to use what it names.
Result<void> WtSnapshotStore::install(const raft::SnapshotMeta& meta) {
  if (!loaded_ || loaded_->meta.last != meta.last) {
    return fail(Errc::internal, "no installed snapshot at index " + to_string(meta.last.index) + " to load");
  }
  if (!loaded_->machine) {
    parts_.release_free_memory();
    auto machine = load_machine(loaded_->table, parts_.machine);
    if (!machine.has_value()) return fail(machine.error());
    loaded_->machine = std::move(*machine);
  }
  CONCLAVE_ASSERT(loaded_->machine->applied() == meta.last.index);
  const auto old = state_.writer().table().generation();
  auto loaded = std::exchange(loaded_, nullptr);
  slot_.clear();
  images_.clear();  // their files go with the old table
  state_.writer().switch_to(std::move(loaded->table), loaded->machine->meta());
  parts_.memberships.reset(meta.last.index, meta.membership);
  superseded_.push_back(old);
  for (const auto generation : std::exchange(superseded_, {})) {
    if (auto done = drop_table(generation); !done.has_value()) return done;
  }
  completions_.report(engine::MachineLoaded{meta, std::move(loaded->machine), disk_usage(parts_.root)});
  return {};
}

Result<void> WtSnapshotStore::drop_table(std::uint64_t generation) {
  auto session = connection_.session();
  if (!session.has_value()) return fail(session.error());
  if (auto done = drop_state_table(connection_, *session, generation); !done.has_value()) {
    // It takes room and nothing else; the next start drops it.
    log_.warning("an old state table could not be dropped", {{"generation", generation}, {"error", done.error().message()}});
  }
  return {};
}

}  // namespace conclave::storage
