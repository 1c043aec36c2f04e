#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "etcd/kv.pb.h"
#include "stream_task.hpp"

namespace conclave::gateway {

/// Streams a range in parts, all at one revision. It reads the next part only when the client has taken the one before, so a range
/// of any size costs the member the memory of one part.
class RangeStream final : public StreamTask, public std::enable_shared_from_this<RangeStream> {
 public:
  /// `context` outlives it.
  RangeStream(const CallContext& context, const StreamOpening& opening, MessageSink& out)
      : context_(context), identity_(opening.identity), out_(&out) {}

  void take(const google::protobuf::Message& request) override;
  void written(std::size_t credit) override;
  void stop() override { out_ = nullptr; }

 private:
  /// What the first part has found out about the whole range.
  struct Whole {
    Head head;
    std::uint64_t count = 0;
  };

  void read_part();
  void send_part(const Head& head, const mvcc::ResponsePtr& result);

  const CallContext& context_;
  Identity identity_;
  MessageSink* out_;
  net::ClientMemory::Claim memory_ = context_.memory.reserve();
  etcdserverpb::RangeRequest rest_;  // what is still to be read
  std::optional<Whole> whole_;
};

}  // namespace conclave::gateway
