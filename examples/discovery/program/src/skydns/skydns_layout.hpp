#pragma once

#include <optional>
#include <string>

#include "conclave/client/types.hpp"

namespace conclave::discovery {

/// The copy of an instance: what is in the store, and what should be.
struct SkydnsCopy {
  std::string key;
  std::optional<KeyValue> there;
  std::optional<std::string> wanted;  ///< of skydns_value()
  LeaseId lease;                      ///< of the instance
};

/// How copies are stored for the clients of one of etcd's interfaces.
struct SkydnsLayout {
  std::string root;  ///< the prefix of their keys
  /// What makes the copy right; without operations if it is.
  Txn (*mend)(const SkydnsCopy& copy);
};

/// Plain keys on the lease of the instance, for CoreDNS. `root`: of skydns_root().
[[nodiscard]] SkydnsLayout skydns_for_v3(const std::string& root);
/// Nodes of the v2 tree, for skydns itself. They are on no lease: those who wait there would not hear of its end.
[[nodiscard]] SkydnsLayout skydns_for_v2(const std::string& root);

}  // namespace conclave::discovery
