#pragma once

#include <functional>

#include "methods.hpp"

/// For calls whose writes cannot carry guards. A change of members or users has no room for them, and a waiting call must be able
/// to give up its place after they are lost.
namespace conclave::gateway {

/// Calls `then` once, without a problem if a linearizable read finds that all of the identity's guards hold.
void check_guards(const CallContext& context, const Identity& identity, std::function<void(const Problem&)> then);
/// Tells whether a request does not depend on one of its guards.
using GuardExemption = std::function<bool(const google::protobuf::Message& request, const GuardFields& guard)>;
/// The method, served only if the caller's guards hold when the call arrives.
[[nodiscard]] Method with_guard_check(Method method, GuardExemption is_exempt = nullptr);

}  // namespace conclave::gateway
