#pragma once

#include <span>
#include <string>
#include <vector>

#include "conclave/client.hpp"

/// The keys of locks, queues and the other recipes. A deletion, an undo or a partial restore that changed them in passing would
/// give a held lock to a second holder or repeat finished work, so it spares them unless its selection names their prefix.
namespace conclave::recipe_keys {

inline constexpr const char* prefix = "/conclave/";

/// Whether `keys` includes keys under `spared`, although its first key does not begin with `spared`.
[[nodiscard]] bool includes_in_passing(const Keys& keys, const std::string& spared);

/// The prefixes that `caller` spares in `keys`, in key order: that of the recipes, and the same in the namespaces of other `users`.
[[nodiscard]] std::vector<std::string> spared_prefixes(const Keys& keys, std::span<const AccessUser> users,
                                                       const std::string& caller);

/// What is left of `keys` without the result of spared_prefixes(), in key order.
[[nodiscard]] std::vector<Keys> without_prefixes(const Keys& keys, const std::vector<std::string>& spared);

/// Tells the user that keys under `spared` were left alone, and how to include them.
[[nodiscard]] std::string spared_note(const std::string& spared);

}  // namespace conclave::recipe_keys
