#pragma once

#include "inventory.hpp"

namespace conclave::setup {

/// Fills in what versions 0.4 and 0.5 did not record, and leaves a later inventory as it is.
/// `directory` is the setup directory that has the inventory, or empty for the cluster's copy.
///
/// The roles that version 0.4 made are in the cluster, so Site::update_roles() changes those.
void migrate(Inventory& inventory, const Path& directory = {});

}  // namespace conclave::setup
