#pragma once

#include <string>

#include "conclave/base/bytes.hpp"
#include "etcd/watch.pb.h"

namespace conclave::gateway {

/// Caches the JSON and protobuf encodings of the last batch of events, because consecutive streams often get the same batch.
class EventForms {
 public:
  /// Selects a batch. Returns false if it is empty or cannot be decoded.
  [[nodiscard]] bool take(const Bytes& events);
  /// The events as comma-separated JSON objects.
  [[nodiscard]] const std::string& json();
  /// The events as serialized fields of a WatchResponse.
  [[nodiscard]] const std::string& wire();

 private:
  Bytes last_;  // kept alive, so that no other batch can have the same address
  etcdserverpb::WatchResponse events_;
  std::string json_;
  std::string wire_;
};

}  // namespace conclave::gateway
