#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <vector>

#include "conclave/base/ids.hpp"
#include "conclave/codec/event_codec.hpp"

namespace conclave::gateway {

/// The events of a watch stream that wait until its client has read earlier ones. Consecutive revisions of a watch share a message,
/// as in etcd: each message costs a client several switches between its threads, and grpc-go widens its flow-control window to the
/// size of one.
class WatchBacklog {
 public:
  /// Only a single revision makes a larger message. gRPC's clients accept 4 MiB by default.
  static constexpr std::size_t message_bytes_max = 512 << 10;

  struct Message {
    std::int64_t watch = 0;
    Revision last{};
    std::vector<codec::EventList> events{};  ///< one element for each revision
    std::size_t bytes = 0;
    std::size_t credit = 0;  ///< to return to the engine when it has been written
  };

  /// `events` are all that the watch gets of this revision. Without `merges` they get a message of their own.
  void add(std::int64_t watch, Revision revision, const codec::EventList& events, bool merges);
  /// For what has been added. The backlog must not be empty, here and in take().
  void add_credit(std::size_t credit) { messages_.back().credit += credit; }
  /// The message that was begun first.
  [[nodiscard]] Message take();
  [[nodiscard]] bool empty() const { return messages_.empty(); }

 private:
  std::list<Message> messages_;
  std::map<std::int64_t, Message*> newest_;  ///< of each watch
};

}  // namespace conclave::gateway
