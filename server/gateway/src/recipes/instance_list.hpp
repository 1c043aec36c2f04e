#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>

#include "conclave/recipes_core/mirror.hpp"
#include "handlers.hpp"

namespace conclave::gateway::served {

/// The instances of a service, for a stream whose every message has all of them. Only a record that has changed is parsed.
class InstanceList {
 public:
  explicit InstanceList(std::string directory) : directory_(std::move(directory)) {}

  /// `change` is of a view of the service's directory.
  void apply(const core::MirrorChange& change);

  /// In the order of the ids.
  [[nodiscard]] std::unique_ptr<api::Instances> message() const;

 private:
  std::string directory_;
  /// Encoded, because ViewMemory counts the bytes of the records, and a decoded instance with many tags takes several times as
  /// many. The id is only in the key: protobuf would refuse to decode one that is not UTF-8.
  std::map<std::string, std::string> encoded_;
};

}  // namespace conclave::gateway::served
