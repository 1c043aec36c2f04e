#include "home_crossing.hpp"

#include <utility>

#include "conclave/codec/client_codec.hpp"
#include "conclave/codec/command_codec.hpp"
#include "conclave/codec/event_codec.hpp"

namespace conclave::gateway {

Result<engine::ClientBody> bring_into(const Home& home, engine::ClientBody body, const mvcc::Limits& limits) {
  const auto* write = std::get_if<engine::WriteRequest>(&body);
  if (write == nullptr) return home.bring_in(std::move(body));
  Keep keep;
  const auto command = codec::decode_command(write->request, keep.arena, limits);
  if (!command.has_value()) return fail(command.error());
  const auto* op = std::get_if<mvcc::Op>(&*command);
  if (op == nullptr) return body;  // it names no keys
  return codec::decode_request(protocol::FrameKind::write, codec::encode_command(home.bring_in(*op, keep)), limits);
}

Bytes bring_events_out(const Home& home, const Bytes& events) {
  const auto views = codec::read_events(events.view());
  if (!views.has_value()) return events;
  std::vector<mvcc::Event> out;
  out.reserve(views->size());
  for (const codec::EventView& view : *views) {
    mvcc::Event& event = out.emplace_back();
    event.kind = view.kind;
    event.cause = view.cause;
    event.kv = home.bring_out(view.kv.key, view.kv.value, view.kv.versions);
    if (view.prev) event.prev = home.bring_out(view.prev->key, view.prev->value, view.prev->versions);
  }
  return codec::EventEncoder().encode(out, {}, true, false);
}

}  // namespace conclave::gateway
