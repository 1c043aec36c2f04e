#include "conclave/codec/event_codec.hpp"

#include "conclave/protocol/client_generated.h"
#include "flat.hpp"
#include "reply_writer.hpp"

namespace conclave::codec {
namespace {

KeyValueView read_key_value(const wire::KeyValue& kv) {
  return {view_of(kv.key()), view_of(kv.value()), {Revision(kv.create()), Revision(kv.mod()), kv.version(), LeaseId(kv.lease())}};
}

}  // namespace

Bytes EventEncoder::encode(std::span<const mvcc::Event> events, ByteView user, bool want_previous, bool keys_only) const {
  constexpr std::size_t table_bytes = 96;  // roughly, of an event and its key value
  std::size_t bytes = 64;
  for (const auto& event : events) bytes += table_bytes + event.kv->key().size() + (keys_only ? 0 : event.kv->value().size());
  Builder builder(bytes);
  std::vector<flatbuffers::Offset<wire::Event>> offsets;
  offsets.reserve(events.size());
  for (const auto& event : events) {
    const auto kv = write_key_value(builder, *event.kv, !keys_only);
    const bool with_previous = want_previous && event.prev != nullptr;
    const auto prev = with_previous ? write_key_value(builder, *event.prev, !keys_only) : flatbuffers::Offset<wire::KeyValue>(0);
    offsets.push_back(
        wire::CreateEvent(builder, static_cast<wire::EventKind>(event.kind), static_cast<wire::EventCause>(event.cause), kv, prev));
  }
  const auto name = user.empty() ? flatbuffers::Offset<flatbuffers::String>(0) : builder.CreateString(user.data(), user.size());
  builder.Finish(wire::CreateEvents(builder, builder.CreateVector(offsets), name));
  // The finished buffer is shared by every connection that gets it: it is taken over, not copied.
  auto owner = std::make_shared<flatbuffers::DetachedBuffer>(builder.Release());
  const ByteView view(reinterpret_cast<const char*>(owner->data()), owner->size());
  return Bytes(std::move(owner), view);
}

Result<std::vector<EventView>> read_events(ByteView events) {
  if (reinterpret_cast<std::uintptr_t>(events.data()) % 8 != 0) return fail(Errc::malformed, "the event buffer is not aligned");
  const auto* root = verified<wire::Events>(events, protocol::reply_verify);
  if (root == nullptr) return fail(Errc::malformed, "cannot decode the events");
  std::vector<EventView> out;
  if (root->events() == nullptr) return out;
  out.reserve(root->events()->size());
  for (const wire::Event* event : *root->events()) {
    if (event->kv() == nullptr || event->kind() > wire::EventKind::MAX || event->cause() > wire::EventCause::MAX)
      return fail(Errc::malformed, "an event has no key or an unknown type");
    EventView& view = out.emplace_back();
    view.kind = static_cast<mvcc::EventKind>(event->kind());
    view.cause = static_cast<mvcc::EventCause>(event->cause());
    view.kv = read_key_value(*event->kv());
    if (event->prev() != nullptr) view.prev = read_key_value(*event->prev());
  }
  return out;
}

}  // namespace conclave::codec
