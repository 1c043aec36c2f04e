#pragma once

#include <cstdint>
#include <vector>
#include "conclave/lifecycle_core/identity.hpp"
#include "conclave/options/options.hpp"
#include "conclave/transport/config.hpp"
#include "conclave/transport/probe.hpp"

/// The options become the settings of the life cycle and of the ports.
namespace conclave::lifecycle {

using options::Options;

[[nodiscard]] Config config_of(const Options& options);
[[nodiscard]] transport::Config transport_settings(const Options& options, const Identity& self, std::uint64_t seed);
/// For a member that does not know its cluster, or asks those of any cluster.
[[nodiscard]] transport::Config inquiry_settings(const Options& options, const Identity& self);
/// The same before the data directory has been looked at.
[[nodiscard]] transport::Config inquiry_settings(const Options& options);
/// Those of `members` that are not this one.
[[nodiscard]] std::vector<transport::ProbeTarget> other_members(const Identity& self, const std::vector<ListedMember>& members);

}  // namespace conclave::lifecycle
