#include "event_forms.hpp"

#include "conclave/codec/event_codec.hpp"
#include "conclave/gateway_core/kv_answer.hpp"
#include "conclave/gateway_core/message_json.hpp"

namespace conclave::gateway {
namespace {

void write_event(const codec::EventView& event, mvccpb::Event& out) {
  if (event.kind == mvcc::EventKind::erase) out.set_type(mvccpb::Event::DELETE);
  write(KeyValueFields{event.kv.key, event.kv.value, event.kv.versions}, *out.mutable_kv());
  if (event.prev) write(KeyValueFields{event.prev->key, event.prev->value, event.prev->versions}, *out.mutable_prev_kv());
}

}  // namespace

bool EventForms::take(const Bytes& events) {
  if (events_.events_size() != 0 && events.data() == last_.data() && events.size() == last_.size()) return true;
  last_ = events;
  events_.Clear();
  json_.clear();
  wire_.clear();
  const auto views = codec::read_events(events.view());
  if (!views.has_value()) return false;
  for (const codec::EventView& view : *views) write_event(view, *events_.add_events());
  return !views->empty();
}

const std::string& EventForms::json() {
  constexpr std::string_view before = R"({"events":[)";
  constexpr std::string_view after = "]}";
  if (json_.empty()) {
    const std::string whole = to_json(events_);
    json_ = whole.substr(before.size(), whole.size() - before.size() - after.size());
  }
  return json_;
}

const std::string& EventForms::wire() {
  if (wire_.empty()) wire_ = events_.SerializeAsString();
  return wire_;
}

}  // namespace conclave::gateway
