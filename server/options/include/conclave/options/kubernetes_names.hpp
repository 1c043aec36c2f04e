#pragma once

#include <string_view>

namespace conclave::options {

/// Whether `text` is a value of a Kubernetes label, and not empty.
[[nodiscard]] bool is_zone_name(std::string_view text);
/// Whether `text` has the letters and the length of a Node's name, and so needs no escaping in a URL.
[[nodiscard]] bool is_node_name(std::string_view text);

}  // namespace conclave::options
