#pragma once

#include <cstdint>

#include "conclave/engine/event.hpp"
#include "state_writer.hpp"

namespace conclave::storage {

/// From the index of versions, then from the history that is not written yet. The time depends on the changes of the keys asked
/// for, not on those of others. State thread only.
[[nodiscard]] Result<engine::OverlayRead> read_overlay(StateWriter& writer, std::uint64_t token, const mvcc::OverlayQuery& query);

}  // namespace conclave::storage
