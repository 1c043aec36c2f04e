#pragma once

#include <string_view>

namespace conclave::gateway {

/// The etcd version whose API this is. Clients choose features by it: kubeadm wants 3.5.24, Go's client 3.7 can insist on 3.6, and
/// Kubernetes trusts progress notifications from 3.5.13 on.
inline constexpr std::string_view etcd_version = "3.6.14";
/// The same without the patch level, as etcd reports the version of a cluster and of its storage.
inline constexpr std::string_view etcd_minor_version = "3.6.0";

}  // namespace conclave::gateway
