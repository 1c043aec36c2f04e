#include "repairs.hpp"

#include <utility>

namespace conclave::engine::repairs {

void supply_memory(const Context& context) {
  const mvcc::Machine& machine = *context.machine;
  StateInMemory state{machine.applied(), {}, machine.events_from(machine.window_start(), SIZE_MAX)};
  state.keys.reserve(machine.key_count());
  machine.for_each_row(mvcc::Table::keys, [&](const mvcc::Row& row) { state.keys.push_back(std::get<mvcc::KeyRow>(row).kv); });
  context.ports.scrub->take_memory(std::move(state));
}

void ask_peer(const Context& context, CopiesWanted wanted) {
  const auto peers = context.peers.select(&PeerHealth::connected);
  if (wanted.skipped_peers >= peers.size()) return context.ports.scrub->take_copies(wanted.token, std::nullopt);
  context.ports.peers.send(peers[wanted.skipped_peers], RepairMessage{wanted.token, false, std::move(wanted.request)});
}

void on_message(const Context& context, MemberId from, RepairMessage message) {
  if (context.ports.scrub == nullptr) return;
  if (message.is_answer) return context.ports.scrub->take_copies(message.token, std::move(message.bytes));
  context.ports.scrub->read_copies(from, message.token, std::move(message.bytes));
}

}  // namespace conclave::engine::repairs
