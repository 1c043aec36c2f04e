#include "snapshot_task.hpp"

#include <openssl/rand.h>

#include <algorithm>
#include <array>
#include <utility>

#include "etcd/cluster.pb.h"
#include "etcd/lease.pb.h"
#include "etcd/mvcc.pb.h"
#include "snapshot_access.hpp"

namespace conclave::gateway {
namespace {

constexpr std::size_t blob_bytes_max = 128 * 1024;
/// A page shares its values with the store. The sooner all are read, the fewer have changed and must come from the disk.
constexpr std::uint64_t key_page_bytes = std::uint64_t{2} << 20;

void put_big_endian(std::string& out, std::uint64_t number) {
  for (int shift = 56; shift >= 0; shift -= 8) out.push_back(static_cast<char>((number >> shift) & 0xffU));
}

/// etcd's key for a change: the revision, and the sub-revision within it.
void put_revision(std::string& out, std::uint64_t revision, std::uint64_t sub_revision) {
  put_big_endian(out, revision);
  out.push_back('_');
  put_big_endian(out, sub_revision);
}
constexpr std::size_t revision_bytes = 17;

mvccpb::KeyValue without_value(const mvcc::KeyValue& kv) {
  mvccpb::KeyValue out;
  out.set_key(kv.key().data(), kv.key().size());
  out.set_create_revision(static_cast<std::int64_t>(kv.create_revision().value()));
  out.set_mod_revision(static_cast<std::int64_t>(kv.mod_revision().value()));
  out.set_version(static_cast<std::int64_t>(kv.version()));
  out.set_lease(static_cast<std::int64_t>(kv.lease().value()));
  return out;
}

std::size_t stored_bytes(const mvcc::KeyValue& kv) {
  const std::size_t bytes = kv.value().size();
  return without_value(kv).ByteSizeLong() +
         (bytes == 0 ? 0 : 1 + google::protobuf::io::CodedOutputStream::VarintSize64(bytes) + bytes);
}

}  // namespace

SnapshotTask::SnapshotTask(const CallContext& context, const StreamOpening& opening, MessageSink& out)
    : context_(context), identity_(opening.identity), out_(&out), digest_(EVP_MD_CTX_new()), pause_(context.link.io()) {
  EVP_DigestInit_ex(digest_.get(), EVP_sha256(), nullptr);
}

void SnapshotTask::fail(const ApiError& why) {
  if (MessageSink* out = std::exchange(out_, nullptr)) out->fail(why);
}

bool SnapshotTask::charge(std::size_t more_keys) {
  constexpr std::size_t buffer_bytes = 512 << 10;  // a page of keys, or a chunk of the file
  constexpr std::size_t lease_bytes = 48;
  // Twice for the keys, because their vector grows by doubling, and sorting it needs a second one.
  const std::size_t bytes = buffer_bytes + 2 * (keys_.size() + more_keys) * sizeof(keys_.front()) + leases_.size() * lease_bytes;
  if (context_.memory.keep_request(memory_, bytes)) return true;
  fail({Code::resource_exhausted,
        "conclave: the member has no memory for another snapshot; retry later, or use conclavectl snapshot save"});
  return false;
}

// --- Reading

void SnapshotTask::take(const google::protobuf::Message&) {
  if (attempts_ == 0 && charge(0)) begin();
}

void SnapshotTask::begin() {
  ++attempts_;
  reader_ = codec::SnapshotReader();
  keys_.clear();
  leases_.clear();
  access_.clear();
  if (RAND_bytes(reinterpret_cast<unsigned char*>(&download_id_), sizeof(download_id_)) != 1)
    return fail({Code::internal, "conclave: cannot draw a random number for the snapshot"});
  // After any linearizable read, this member has applied every write that was acknowledged before.
  context_.link.ask_patiently(
      identity_, [] { return read_of(nullptr, engine::LeaseList{LeaseId(), 1}); },
      [self = shared_from_this()](const engine::ReplyHeader&, const engine::ReplyBody& body) {
        if (const auto* refused = refused_in(body)) return self->fail(api_error(*refused));
        if (self->out_ != nullptr) self->read_from(0);
      });
}

void SnapshotTask::read_from(std::uint64_t offset) {
  context_.link.ask(identity_, engine::CopyRequest{download_id_, offset, {}, false},
                    [self = shared_from_this()](const engine::ReplyHeader&, const engine::ReplyBody& body) {
                      if (const auto* refused = refused_in(body)) return self->fail(api_error(*refused));
                      self->on_piece(std::get<engine::CopyPiece>(body));
                    });
}

/// A request at the end lets the member delete its snapshot, so one is sent after a failure too.
void SnapshotTask::on_piece(const engine::CopyPiece& piece) {
  if (piece.offset >= piece.total_bytes) {
    if (out_ != nullptr)
      revision_.is_zero() ? begin_file() : read_keys(std::make_shared<StateReader>(context_, identity_, revision_, key_page_bytes));
    return;
  }
  index_ = piece.last.index;
  const std::uint64_t next = piece.offset + piece.bytes.size();
  if (out_ != nullptr && charge(0)) {
    const auto on_row = [this](codec::Table table, ByteView key, ByteView value) { return keep(table, key, value); };
    const bool is_last = next == piece.total_bytes;
    if (const auto read = reader_.feed(piece.bytes.view(), on_row); !read || piece.bytes.empty() || is_last != reader_.complete())
      fail({Code::internal, "conclave: cannot read the member's snapshot: " + (read ? "it is truncated" : read.error().context)});
  }
  read_from(out_ != nullptr ? next : piece.total_bytes);
}

void SnapshotTask::read_keys(const std::shared_ptr<StateReader>& reader) {
  reader->next([self = shared_from_this(), reader](const std::expected<StateReader::Page, ApiError>& page) {
    constexpr int attempts_max = 5;
    if (self->out_ == nullptr) return;
    if (!page && page.error().text == api_error(Errc::compacted, {}).text) {
      if (self->attempts_ < attempts_max) return self->begin();
      return self->fail({page.error().code,
                         "conclave: the history was compacted again and again while the snapshot was read; "
                         "use conclavectl snapshot save, or raise --history-bytes"});
    }
    if (!page) return self->fail(page.error());
    if (!self->charge(page->rows.kvs.size())) return;
    for (const mvcc::KeyValuePtr& kv : page->rows.kvs) self->keys_.emplace_back(kv->mod_revision(), kv);
    // Later attempts do not pause, to be done before the next compaction.
    if (!page->last && self->attempts_ > 1) return self->read_keys(reader);
    if (!page->last) return self->pace([task = self.get(), reader] { task->read_keys(reader); });
    if (!self->keys_.empty()) self->last_key_ = self->keys_.back().second->key();
    std::ranges::stable_sort(self->keys_, {}, [](const auto& key) { return key.first; });
    self->begin_file();
  });
}

Result<void> SnapshotTask::keep(codec::Table table, ByteView key, ByteView value) {
  if (table == codec::Table::history || table == codec::Table::outcomes) return {};
  auto row = codec::decode_row(table, key, value);
  if (!row) return conclave::fail(row.error());
  if (const auto* lease = std::get_if<mvcc::LeaseRow>(&*row)) leases_.emplace(lease->id, std::chrono::ceil<seconds>(lease->ttl));
  if (const auto* meta = std::get_if<mvcc::MetaRow>(&*row)) revision_ = meta->revision;
  if (auto* access = std::get_if<mvcc::AccessRow>(&*row)) access_.push_back(std::move(*access));
  return {};
}

// --- Sending

/// Keys that changed at the same revision get sub-revisions in key order.
BoltBucket SnapshotTask::keys_bucket() {
  const std::size_t rows = keys_.size();
  // If the last change was a delete, no key has the newest revision, which etcd's tools take from the last item. A tombstone for a
  // key that does not exist shows it to them.
  const bool ended_later = rows == 0 ? revision_ > Revision(1) : keys_.back().first < revision_;
  mvccpb::KeyValue end;
  end.set_key(last_key_ + '\0');
  BoltBucket bucket{"key", rows + (ended_later ? 1 : 0), {}, {}};
  bucket.bytes = [this, rows, end_bytes = end.ByteSizeLong()](std::size_t item) {
    return item < rows ? revision_bytes + stored_bytes(*keys_[item].second) : revision_bytes + 1 + end_bytes;
  };
  bucket.read = [this, rows, end, sub_revision = std::uint64_t{0}](std::size_t item, std::string& key, std::string& value) mutable {
    if (item == rows) {
      put_revision(key, revision_.value(), 0);
      key.push_back('t');
      value = end.SerializeAsString();
      return;
    }
    sub_revision = item > 0 && keys_[item - 1].first == keys_[item].first ? sub_revision + 1 : 0;
    put_revision(key, keys_[item].first.value(), sub_revision);
    const mvcc::KeyValuePtr kv = std::move(keys_[item].second);
    mvccpb::KeyValue stored = without_value(*kv);
    stored.set_value(kv->value().data(), kv->value().size());
    value = stored.SerializeAsString();
  };
  return bucket;
}

/// Leases get their full TTL. The file has a field for the time that is left, but an etcd without lease checkpoints never clears
/// it, and would renew the lease for less time than it tells the client.
BoltBucket SnapshotTask::leases_bucket() const {
  const auto stored = [](const std::pair<const LeaseId, seconds>& lease) {
    etcdserverpb::StoredLease out;
    out.set_id(static_cast<std::int64_t>(lease.first.value()));
    out.set_ttl(lease.second.count());
    return out;
  };
  BoltBucket bucket{"lease", leases_.size(), {}, {}};
  bucket.bytes = [stored, next = leases_.begin()](std::size_t) mutable {
    return sizeof(std::int64_t) + stored(*next++).ByteSizeLong();
  };
  bucket.read = [stored, next = leases_.begin()](std::size_t, std::string& key, std::string& value) mutable {
    put_big_endian(key, next->first.value());
    value = stored(*next++).SerializeAsString();
  };
  return bucket;
}

void SnapshotTask::begin_file() {
  // etcd lets a watch begin at the compacted revision, but the file lacks the deletes of the newest one. So it declares the next
  // revision compacted, at which etcd then begins: a client that saw everything resumes, and any other gets `compacted`.
  std::string compacted;
  put_revision(compacted, revision_.value() + (revision_ > Revision(1) ? 1 : 0), 0);
  std::vector<BoltBucket> buckets = access_buckets(std::exchange(access_, {}));
  const auto empty = [&](const char* name) { buckets.push_back({name, 0, {}, {}}); };
  for (const char* name : {"alarm", "cluster", "members", "members_removed"}) empty(name);
  buckets.push_back(keys_bucket());
  buckets.push_back(leases_bucket());
  // etcd ignores the index. An import goes on above it, so that it issues no lease id again.
  buckets.push_back(
      bucket_of_items("meta", {{"conclaveIndex", codec::sortable(index_.value())}, {"finishedCompactRev", compacted}}));
  std::ranges::sort(buckets, {}, &BoltBucket::name);
  file_.emplace(std::move(buckets));
  watch_memory(context_.settings.memory_share());
  send_next();
}

/// Values that are overwritten stay in memory until they are sent. A slow client must not stop the cluster's writes that way, which
/// happens at seven eighths of the limit. But a member that is that full and does not grow can still be saved.
void SnapshotTask::watch_memory(double lowest_share) {
  memory_timer_.expires_after(milliseconds(50));
  memory_timer_.async_wait([weak = weak_from_this(), lowest_share](const std::error_code& failed) {
    const auto self = weak.lock();
    if (failed || self == nullptr || self->out_ == nullptr) return;
    const double share = self->context_.settings.memory_share();
    if (share < 13.0 / 16 || share - lowest_share < 1.0 / 32) return self->watch_memory(std::min(share, lowest_share));
    self->file_.reset();
    self->keys_.clear();
    self->fail({Code::resource_exhausted,
                "conclave: the member has no memory for the values that were overwritten during this snapshot; "
                "use conclavectl snapshot save, or give the member more memory"});
  });
}

/// Only one chunk is in flight, which limits the memory that a slow client holds.
void SnapshotTask::written(std::size_t credit) {
  owed_ -= std::min(owed_, credit);
  if (owed_ != 0 || !file_ || out_ == nullptr) return;
  pace([this] { send_next(); });
}

/// Without a pause the writers' requests would wait for this thread, and for a client on the same machine.
void SnapshotTask::pace(std::function<void()> step) {
  constexpr std::chrono::microseconds pause_beside_writers{1500};
  constexpr milliseconds quiet_after{100};
  const auto now = std::chrono::steady_clock::now();
  const Revision revision = context_.link.applied_revision();
  if (std::exchange(revision_seen_, revision) != revision) quiet_from_ = now + quiet_after;
  // The time that the client took for the last step counts as a pause too.
  const auto due = now >= quiet_from_ ? now : std::max(now, last_step_ + pause_beside_writers);
  last_step_ = due;
  if (due == now) return step();
  pause_.expires_at(due);
  pause_.async_wait([weak = weak_from_this(), step = std::move(step)](const std::error_code& failed) {
    if (const auto self = weak.lock(); !failed && self != nullptr && self->out_ != nullptr) step();
  });
}

void SnapshotTask::send_next() {
  std::string piece;
  if (!file_->next(piece)) return send_sum();
  EVP_DigestUpdate(digest_.get(), piece.data(), piece.size());
  sent_bytes_ += piece.size();
  send(piece, file_->bytes() - sent_bytes_);
  owed_ += piece.size();
  out_->owe(piece.size());
}

/// `remaining` is the number of bytes that follow these.
void SnapshotTask::send(std::string_view bytes, std::uint64_t remaining) {
  etcdserverpb::SnapshotResponse message;
  message.set_version(std::string(etcd_minor_version));
  for (; !bytes.empty(); bytes.remove_prefix(std::min(bytes.size(), blob_bytes_max))) {
    const std::string_view blob = bytes.substr(0, blob_bytes_max);
    message.set_blob(blob.data(), blob.size());
    message.set_remaining_bytes(remaining + bytes.size() - blob.size());
    out_->send(message);
  }
}

void SnapshotTask::send_sum() {
  std::array<unsigned char, EVP_MAX_MD_SIZE> sum{};
  unsigned int size = 0;
  EVP_DigestFinal_ex(digest_.get(), sum.data(), &size);
  send({reinterpret_cast<const char*>(sum.data()), size}, 0);
  std::exchange(out_, nullptr)->finish();
}

}  // namespace conclave::gateway
