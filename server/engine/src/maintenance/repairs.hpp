#pragma once

#include "conclave/engine/event.hpp"
#include "context.hpp"

/// Gets the storage good copies of what it has found damaged: from memory, or from the storage of a peer.
namespace conclave::engine::repairs {

void supply_memory(const Context& context);
void ask_peer(const Context& context, CopiesWanted wanted);
void on_message(const Context& context, MemberId from, RepairMessage message);

}  // namespace conclave::engine::repairs
