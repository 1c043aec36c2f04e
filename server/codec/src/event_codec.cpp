#include "conclave/codec/event_codec.hpp"

#include "conclave/protocol/client_generated.h"
#include "flat.hpp"
#include "reply_writer.hpp"

namespace conclave::codec {
namespace {

KeyValueView read_key_value(const wire::KeyValue& kv, std::size_t hidden_key_bytes) {
  const ByteView key = view_of(kv.key());
  return {key.substr(std::min(key.size(), hidden_key_bytes)),
          view_of(kv.value()),
          {Revision(kv.create()), Revision(kv.mod()), kv.version(), LeaseId(kv.lease())}};
}

EventView read_event(const wire::Event& event, std::size_t hidden_key_bytes) {
  EventView view{static_cast<mvcc::EventKind>(event.kind()), static_cast<mvcc::EventCause>(event.cause()),
                 read_key_value(*event.kv(), hidden_key_bytes), std::nullopt};
  if (event.prev() != nullptr) view.prev = read_key_value(*event.prev(), hidden_key_bytes);
  return view;
}

}  // namespace

Bytes EventEncoder::encode(std::span<const mvcc::Event> events, ByteView user, bool want_previous, bool keys_only) const {
  constexpr std::size_t table_bytes = 96;  // roughly, of an event and its key value
  std::size_t bytes = 64;
  const auto size_of = [&](const mvcc::KeyValue& kv) { return table_bytes + kv.key().size() + (keys_only ? 0 : kv.value().size()); };
  for (const auto& event : events) bytes += size_of(*event.kv) + (want_previous && event.prev ? size_of(*event.prev) : 0);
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

std::size_t EventList::size() const { return flatbuffers::GetRoot<wire::Events>(frame_.data())->events()->size(); }

EventView EventList::operator[](std::size_t index) const {
  const auto* events = flatbuffers::GetRoot<wire::Events>(frame_.data())->events();
  return read_event(*events->Get(static_cast<flatbuffers::uoffset_t>(index)), hidden_key_bytes_);
}

}  // namespace conclave::codec
