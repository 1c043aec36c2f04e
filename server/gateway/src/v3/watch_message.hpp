#pragma once

#include <string>
#include <vector>

#include "conclave/codec/event_codec.hpp"
#include "conclave/gateway_core/row_writer.hpp"
#include "etcd/watch.pb.h"

namespace conclave::gateway {

/// A response with events, which is encoded a piece at a time from the frames that the engine shares among all watches. In JSON it
/// is a whole line.
class WatchMessage {
 public:
  /// `rest` has all fields but the events.
  WatchMessage(Encoding encoding, const etcdserverpb::WatchResponse& rest, std::vector<codec::EventList> frames);

  /// Of all pieces together.
  [[nodiscard]] std::size_t size() const { return size_; }
  /// As http::NextPiece.
  [[nodiscard]] std::string operator()(std::size_t bytes);

 private:
  /// Without what separates it from other events.
  [[nodiscard]] std::size_t size_of(const codec::EventView& event) const;
  /// Appends a slice of the event. True if that was the last.
  bool append(std::string& out, const codec::EventView& event);

  bool is_json_;
  RowWriter rows_;
  std::string head_;
  std::vector<codec::EventList> frames_;
  std::size_t size_ = 0;
  std::size_t frame_ = 0;
  std::size_t event_ = 0;
  bool is_at_previous_ = false;  // of that event
};

}  // namespace conclave::gateway
