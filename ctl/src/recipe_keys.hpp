#pragma once

#include <string>
#include <vector>

#include "session.hpp"

/// The keys of locks, queues and the other recipes. A deletion or an undo that changed them in passing would give a held lock to a
/// second holder or repeat finished work, so it spares them unless its selection names their prefix.
namespace conclave::ctl {

inline constexpr const char* recipes_prefix = "/conclave/";

/// Whether `keys` includes keys under `prefix`, although its first key does not begin with `prefix`.
[[nodiscard]] bool includes_in_passing(const Keys& keys, const std::string& prefix);

/// The prefixes to spare in `keys`, in key order: recipes_prefix, and the same in each namespace that the user can see.
[[nodiscard]] Result<std::vector<std::string>> spared_prefixes(Session& session, const Keys& keys);

/// What is left of `keys` without the result of spared_prefixes(), in key order.
[[nodiscard]] std::vector<Keys> without_prefixes(const Keys& keys, const std::vector<std::string>& spared);

/// Tells the user on standard error that keys under `prefix` were spared, and how to include them.
void note_spared(const std::string& prefix);

}  // namespace conclave::ctl
