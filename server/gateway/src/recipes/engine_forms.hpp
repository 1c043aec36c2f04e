#pragma once

#include "calls.hpp"
#include "conclave/client/request.hpp"
#include "conclave/codec/command_codec.hpp"

/// Converts between the client's types, in which the recipes are written, and the engine's.
namespace conclave::gateway {

/// Checks a write as if it had come from the network. Administrative requests are `unsupported`.
[[nodiscard]] Result<EngineLink::Make> engine_request(conclave::Request request, const codec::WriteId& id,
                                                      const CallSettings& settings);
[[nodiscard]] Result<Reply> client_reply(const engine::ReplyHeader& header, const engine::ReplyBody& body);
[[nodiscard]] engine::WatchCreate engine_watch(engine::WatchId id, WatchOptions options);
void append_client_events(const codec::EventList& events, std::vector<conclave::Event>& to);

}  // namespace conclave::gateway
