#pragma once

#include <string>

#include "conclave/base/bytes.hpp"
#include "etcd/watch.pb.h"

namespace conclave::gateway {

/// Events in the forms that clients read, each made once for all the streams that are pushed the same bytes one after the other.
class EventForms {
 public:
  /// The events to give from now on. False for bytes that are no events, and for none.
  [[nodiscard]] bool take(const Bytes& events);
  /// As JSON, with commas between them.
  [[nodiscard]] const std::string& json();
  /// As they stand in a WatchResponse.
  [[nodiscard]] const std::string& wire();

 private:
  Bytes last_;  // kept alive, so that nothing else can come to stand at its place
  etcdserverpb::WatchResponse events_;
  std::string json_;
  std::string wire_;
};

}  // namespace conclave::gateway
