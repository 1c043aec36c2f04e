#pragma once

#include <string>

#include "audit_log.hpp"
#include "conclave/app/descriptors.hpp"
#include "conclave/app/option_types.hpp"
#include "conclave/engine/config.hpp"
#include "conclave/gateway/gateway.hpp"
#include "conclave/lifecycle/settings.hpp"
#include "conclave/storage/options.hpp"

/// Options for people become the settings of each part.
namespace conclave::app {

/// The member's limit; zero if it is unknown.
[[nodiscard]] std::uint64_t memory_of(const Options& options);
/// How many of a port's descriptors are kept for short connections beyond its limit.
[[nodiscard]] std::size_t reserve_connections(const Options& options, std::size_t descriptors);
[[nodiscard]] engine::Config engine_settings(const Options& options, const lifecycle::Identity& self, const std::string& version);
[[nodiscard]] storage::Options storage_settings(const Options& options, const lifecycle::Identity& self, raft::Membership bootstrap);
[[nodiscard]] AuditLog::Options audit_settings(const Options& options);
/// Requires addresses that the options have accepted.
[[nodiscard]] std::vector<http::ListenAddress> http_addresses(const std::vector<std::string>& addresses, bool plain);
/// Only where HTTP is asked for. Without the cluster id.
[[nodiscard]] gateway::Config http_settings(const Options& options, const std::string& version, const Descriptors& descriptors);

}  // namespace conclave::app
