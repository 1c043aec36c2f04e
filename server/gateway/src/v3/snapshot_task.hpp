#pragma once

#include <openssl/evp.h>

#include <asio/steady_timer.hpp>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "conclave/codec/snapshot_codec.hpp"
#include "conclave/gateway_core/bolt_file.hpp"
#include "state_reader.hpp"
#include "stream_task.hpp"

namespace conclave::gateway {

/// Streams the store at one revision as an etcd snapshot file, followed by its SHA-256. etcd can restore the file and continue with
/// the same revisions, leases and users (docs/decisions/0160).
///
/// Leases and users come from the member's own snapshot, and the keys from a read at its revision. They share their memory with the
/// store while they are sorted by revision and sent, as fast as the client reads unless others write.
class SnapshotTask final : public StreamTask, public std::enable_shared_from_this<SnapshotTask> {
 public:
  /// `context` outlives it.
  SnapshotTask(const CallContext& context, const StreamOpening& opening, MessageSink& out);

  void take(const google::protobuf::Message& request) override;
  void written(std::size_t credit) override;
  void stop() override { out_ = nullptr; }

 private:
  struct FreeDigest {
    void operator()(EVP_MD_CTX* digest) const { EVP_MD_CTX_free(digest); }
  };

  void begin();
  void read_keys(const std::shared_ptr<StateReader>& reader);
  void read_from(std::uint64_t offset);
  void on_piece(const engine::CopyPiece& piece);
  [[nodiscard]] Result<void> keep(codec::Table table, ByteView key, ByteView value);
  /// Charges what it has collected, and `more_keys`. False: there is no memory for that, and the call has failed.
  [[nodiscard]] bool charge(std::size_t more_keys);
  void begin_file();
  [[nodiscard]] BoltBucket keys_bucket();
  [[nodiscard]] BoltBucket leases_bucket() const;
  void pace(std::function<void()> step);
  void watch_memory(double lowest_share);
  void send_next();
  void send(std::string_view bytes, std::uint64_t remaining);
  void send_sum();
  void fail(const ApiError& why);

  const CallContext& context_;
  Identity identity_;
  MessageSink* out_;
  net::ClientMemory::Claim memory_ = context_.memory.request();
  // State of the reading phase.
  std::uint64_t download_id_ = 0;
  codec::SnapshotReader reader_;
  std::vector<std::pair<Revision, mvcc::KeyValuePtr>> keys_;
  int attempts_ = 0;
  Revision revision_;
  Index index_;
  std::string last_key_;
  std::map<LeaseId, seconds> leases_;
  std::vector<mvcc::AccessRow> access_;
  // State of the sending phase.
  std::optional<BoltFile> file_;
  std::unique_ptr<EVP_MD_CTX, FreeDigest> digest_;
  std::uint64_t sent_bytes_ = 0;
  std::size_t owed_ = 0;  // bytes that are still queued for the client
  asio::steady_timer pause_;
  asio::steady_timer memory_timer_{context_.link.io()};
  Revision revision_seen_;
  std::chrono::steady_clock::time_point quiet_from_;
  std::chrono::steady_clock::time_point last_step_;
};

}  // namespace conclave::gateway
