#pragma once

#include <nlohmann/json.hpp>
#include <string>

namespace conclave::gateway {

/// Keeps fields in the order of their insertion, which is the order that etcd writes.
using OrderedJson = nlohmann::ordered_json;

/// Compact JSON. Values come from clients, so invalid UTF-8 is replaced rather than thrown.
[[nodiscard]] inline std::string dump(const OrderedJson& json) {
  return json.dump(-1, ' ', false, OrderedJson::error_handler_t::replace);
}

}  // namespace conclave::gateway
