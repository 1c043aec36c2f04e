#pragma once

#include <memory>
#include <optional>

#include "conclave/gateway_core/v2_listing.hpp"
#include "v2_api.hpp"

namespace conclave::gateway {

/// One request for keys, from its arrival to its response. The job reads the nodes that the request depends on and decides it. A
/// change commits only if those nodes are unchanged; otherwise the job decides it again.
class V2Job : public std::enable_shared_from_this<V2Job> {
 public:
  V2Job(const CallContext& context, http::ExchangePtr exchange, v2::Request request, V2Statistics& stats, V2WriteQueues& queues)
      : context_(context), exchange_(std::move(exchange)), request_(std::move(request)), stats_(stats), queues_(queues) {}

  void start();

  // For V2WriteQueues.
  void on_turn();
  /// The job has to wait, so what it has read will be out of date.
  void forget_snapshot() { snapshot_.reset(); }
  void refuse(const v2::Failure& failure);
  /// The revision at which the job entered its queue.
  [[nodiscard]] std::uint64_t first_revision() const { return first_revision_; }

 private:
  enum class Stage : std::uint8_t { outside_queue, waiting, has_turn, lost_race };

  void on_read(const engine::ReplyHeader& header, const engine::ReplyBody& body);
  void list(const engine::ReplyHeader& header, const mvcc::RangeResult& page);
  void change(v2::Snapshot snapshot);
  void write(const v2::Change& change, std::uint64_t decided_at);
  void on_written(const engine::ReplyHeader& header, const engine::ReplyBody& body, const v2::Event& event, std::uint64_t decided_at);
  void end_turn();
  [[nodiscard]] bool reads() const { return request_.method == v2::Method::get || request_.method == v2::Method::head; }

  const CallContext& context_;
  http::ExchangePtr exchange_;
  v2::Request request_;
  V2Statistics& stats_;
  V2WriteQueues& queues_;
  V2WriteQueues::Key queue_;
  Stage stage_ = Stage::outside_queue;
  std::uint64_t first_revision_ = 0;
  std::optional<v2::Snapshot> snapshot_;
  std::optional<v2::ListingScan> scan_;
  net::ClientMemory::Claim scan_memory_ = context_.memory.reserve();
  int listing_restarts_ = 0;
};

}  // namespace conclave::gateway
