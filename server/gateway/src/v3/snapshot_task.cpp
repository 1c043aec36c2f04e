#include "snapshot_task.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "etcd/cluster.pb.h"
#include "etcd/lease.pb.h"

namespace conclave::gateway {
namespace {

constexpr std::size_t blob_bytes_max = 32 * 1024;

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

BoltBucket bucket_of_one(std::string name, const std::string& key, const std::string& value) {
  return {std::move(name), 1, [bytes = key.size() + value.size()](std::size_t) { return bytes; },
          [key, value](std::size_t, std::string& to_key, std::string& to_value) {
            to_key = key;
            to_value = value;
          }};
}

}  // namespace

SnapshotTask::SnapshotTask(const CallContext& context, const StreamOpening& opening, MessageSink& out)
    : context_(context),
      identity_(opening.identity),
      reader_(std::make_shared<StateReader>(context, opening.identity, Revision())),
      out_(&out),
      digest_(EVP_MD_CTX_new()) {
  EVP_DigestInit_ex(digest_.get(), EVP_sha256(), nullptr);
}

void SnapshotTask::fail(const ApiError& why) {
  if (MessageSink* out = std::exchange(out_, nullptr)) out->fail(why);
}

// --- Reading

void SnapshotTask::take(const google::protobuf::Message&) {
  if (rows_ != nullptr) return;
  auto rows = RowFile::open(context_.settings.scratch_directory);
  if (!rows.has_value()) return fail({Code::resource_exhausted, "conclave: " + rows.error().context});
  rows_ = std::move(*rows);
  read_leases(LeaseId(), &SnapshotTask::read_keys);
}

/// Leases are read before and after the keys. Every key's lease is in one of the two lists, unless it was both granted and revoked
/// in between.
void SnapshotTask::read_leases(LeaseId from, void (SnapshotTask::*then)()) {
  context_.link.ask_patiently(
      identity_,
      [from] {
        return read_of(nullptr, engine::LeaseList{from, 0});
      },
      [self = shared_from_this(), then](const engine::ReplyHeader&, const engine::ReplyBody& body) {
        if (self->out_ == nullptr) return;
        if (const auto* refused = refused_in(body)) return self->fail(api_error(*refused));
        const auto& page = std::get<mvcc::LeaseListPage>(body);
        for (const mvcc::LeaseInfo& lease : page.leases)
          self->leases_.emplace(lease.id, std::chrono::duration_cast<seconds>(lease.granted));
        if (page.next) return self->read_leases(*page.next, then);
        ((*self).*then)();
      });
}

void SnapshotTask::read_keys() {
  reader_->next([self = shared_from_this()](const tl::expected<StateReader::Page, ApiError>& page) {
    if (self->out_ == nullptr) return;
    if (!page.has_value()) return self->fail(page.error());
    if (auto kept = self->keep(*page); !kept.has_value()) {
      return self->fail({Code::resource_exhausted, "conclave: " + kept.error().context});
    }
    if (!page->last) return self->read_keys();
    self->read_leases(LeaseId(), &SnapshotTask::begin_file);
  });
}

Result<void> SnapshotTask::keep(const StateReader::Page& page) {
  revision_ = page.head.revision;
  etcdserverpb::RangeResponse rows;
  add_rows(page.rows, rows);
  for (const mvccpb::KeyValue& row : rows.kvs())
    rows_->add(Revision(static_cast<std::uint64_t>(row.mod_revision())), row.SerializeAsString());
  if (rows.kvs_size() > 0) last_key_ = rows.kvs(rows.kvs_size() - 1).key();
  return rows_->flush(page.last);
}

// --- Sending

/// Keys that changed at the same revision get sub-revisions in key order.
BoltBucket SnapshotTask::keys_bucket() {
  const std::size_t rows = rows_->count();
  // If the last change was a delete, no key has the newest revision, and etcd would use that revision again. A tombstone for a key
  // that does not exist prevents that.
  const bool ended_later = rows == 0 ? revision_ > Revision(1) : rows_->revision(rows - 1) < revision_;
  mvccpb::KeyValue end;
  end.set_key(last_key_ + '\0');
  BoltBucket bucket{"key", rows + (ended_later ? 1 : 0), {}, {}};
  bucket.bytes = [this, rows, end_bytes = end.ByteSizeLong()](std::size_t item) {
    return item < rows ? revision_bytes + rows_->bytes(item) : revision_bytes + 1 + end_bytes;
  };
  bucket.read = [this, rows, end, sub_revision = std::uint64_t{0}](std::size_t item, std::string& key, std::string& value) mutable {
    if (item == rows) {
      put_revision(key, revision_.value(), 0);
      key.push_back('t');
      value = end.SerializeAsString();
      return;
    }
    sub_revision = item > 0 && rows_->revision(item - 1) == rows_->revision(item) ? sub_revision + 1 : 0;
    put_revision(key, rows_->revision(item).value(), sub_revision);
    rows_->read(item, value);
  };
  return bucket;
}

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
  std::string compacted;
  put_revision(compacted, revision_.value(), 0);
  std::vector<BoltBucket> buckets;
  const auto empty = [&](const char* name) { buckets.push_back({name, 0, {}, {}}); };
  for (const char* name : {"alarm", "auth", "authRoles", "authUsers", "cluster"}) empty(name);
  buckets.push_back(keys_bucket());
  buckets.push_back(leases_bucket());
  for (const char* name : {"members", "members_removed"}) empty(name);
  buckets.push_back(bucket_of_one("meta", "finishedCompactRev", compacted));
  file_.emplace(std::move(buckets));
  send_next();
}

/// Only one chunk is in flight, which limits the memory that a slow client holds.
void SnapshotTask::written(std::size_t credit) {
  owed_ -= std::min(owed_, credit);
  if (owed_ == 0 && file_ && out_ != nullptr) send_next();
}

void SnapshotTask::send_next() {
  std::string piece;
  if (!file_->next(piece)) return send_sum();
  if (rows_->failed()) return fail({Code::internal, "conclave: cannot read the temporary snapshot file; check the member's disk"});
  EVP_DigestUpdate(digest_.get(), piece.data(), piece.size());
  sent_bytes_ += piece.size();
  send(piece, file_->bytes() - sent_bytes_);
  owed_ += piece.size();
  out_->owe(piece.size());
}

/// `remaining` is the number of bytes that follow these.
void SnapshotTask::send(std::string_view bytes, std::uint64_t remaining) {
  etcdserverpb::SnapshotResponse message;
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
