#pragma once

#include <functional>

#include "methods.hpp"

/// For calls whose guards cannot simply go with their write.
namespace conclave::gateway {

/// The error of a call that could not check a guard when it takes effect, such as a change of members or users.
[[nodiscard]] ApiError guard_refused();
/// The method, which refuses callers that send a guard.
[[nodiscard]] Method without_guards(Method method);

/// Tells whether a request does not depend on one of its guards.
using GuardExemption = std::function<bool(const google::protobuf::Message& request, const GuardFields& guard)>;
/// The method, served only if the caller's guards hold when the call arrives, so that it does not wait for its turn in vain.
[[nodiscard]] Method with_guard_check(Method method, GuardExemption is_exempt = nullptr);

}  // namespace conclave::gateway
