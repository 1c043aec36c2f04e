#pragma once

#include <map>

#include "conclave/restore/state_rows.hpp"

/// The revocations and the inventory of `conclavectl setup`. They describe certificates that exist outside the cluster, so a
/// restore does not take them back in time.
namespace conclave::restore {

/// In the order of a snapshot.
using SetupRows = std::map<std::pair<codec::Table, std::string>, std::string>;

[[nodiscard]] Result<SetupRows> setup_rows_of(const RestoredState& state);
/// `state` with the inventory of `newest` if that has one, and with the revocations of both.
[[nodiscard]] RestoredState with_setup_rows(RestoredState state, SetupRows newest);

}  // namespace conclave::restore
