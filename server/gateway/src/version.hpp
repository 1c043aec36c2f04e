#pragma once

#include <string_view>

namespace conclave::gateway {

/// What etcd's clients compare before they choose how to speak: the interface is that of this version. From 3.4.31 on a progress
/// notice means that everything before it was delivered, which Kubernetes wants to know before it relies on it.
inline constexpr std::string_view etcd_version = "3.4.31";

}  // namespace conclave::gateway
