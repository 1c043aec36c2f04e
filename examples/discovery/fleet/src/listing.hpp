#pragma once

#include <string>
#include <vector>

#include "conclave/recipes_core/call.hpp"

namespace conclave::discovery {

struct PrefixListing {
  Revision revision;
  std::vector<KeyValue> rows{};  ///< their keys lack the prefix
};

/// Reads all keys below `prefix`, which ends with a slash, at revision `at`. Zero means the latest, by a linearizable read.
recipes::core::Task<Result<PrefixListing>> list_prefix(client::Store& store, std::string prefix, Revision at,
                                                       recipes::core::Call call);

}  // namespace conclave::discovery
