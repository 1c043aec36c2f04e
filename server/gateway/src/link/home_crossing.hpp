#pragma once

#include "conclave/base/result.hpp"
#include "conclave/gateway_core/home.hpp"
#include "conclave/mvcc/limits.hpp"

/// A home (gateway_core/home.hpp) for all that crosses the link to the engine, also where it does so as bytes.
namespace conclave::gateway {

/// The errors are those of codec::decode_request: a key may be too long with the home before it.
[[nodiscard]] Result<engine::ClientBody> bring_into(const Home& home, engine::ClientBody body, const mvcc::Limits& limits);
/// Events as EventEncoder made them. Those that it did not make come back as they are.
[[nodiscard]] Bytes bring_events_out(const Home& home, const Bytes& events);

}  // namespace conclave::gateway
