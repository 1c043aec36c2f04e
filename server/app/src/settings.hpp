#pragma once

#include <string>

#include "audit_log.hpp"
#include "conclave/app/descriptors.hpp"
#include "conclave/app/option_types.hpp"
#include "conclave/engine/config.hpp"
#include "conclave/gateway/gateway.hpp"
#include "conclave/storage/options.hpp"
#include "conclave/transport/config.hpp"
#include "conclave/transport/probe.hpp"

/// Options for people become the settings of each part.
namespace conclave::app {

[[nodiscard]] engine::Config engine_settings(const Options& options, const std::string& version, Incarnation incarnation);
[[nodiscard]] storage::Options storage_settings(const Options& options, raft::Membership bootstrap);
[[nodiscard]] transport::Config transport_settings(const Options& options, Incarnation incarnation, std::uint64_t seed);
[[nodiscard]] AuditLog::Options audit_settings(const Options& options);
/// Requires addresses that the options have accepted.
[[nodiscard]] std::vector<http::ListenAddress> http_addresses(const std::vector<std::string>& addresses, bool plain);
/// Only where HTTP is asked for.
[[nodiscard]] gateway::Config http_settings(const Options& options, const std::string& version, const Descriptors& descriptors);
/// Those of `members` that are not this one.
[[nodiscard]] std::vector<transport::ProbeTarget> other_members(const Options& options, const std::vector<InitialMember>& members);
/// For a member that does not know its cluster yet.
[[nodiscard]] transport::Config inquiry_settings(const Options& options, Incarnation incarnation);

}  // namespace conclave::app
