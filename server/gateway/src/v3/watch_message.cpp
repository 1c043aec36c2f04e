#include "watch_message.hpp"

#include <utility>

#include "conclave/base/assert.hpp"
#include "conclave/gateway_core/message_json.hpp"

namespace conclave::gateway {
namespace {

constexpr std::string_view json_previous = R"(,"prev_kv":)";
constexpr std::string_view json_line_end = "]}}\n";

/// What precedes the key. Both encodings leave out the type PUT.
std::string_view event_start(const codec::EventView& event, bool is_json) {
  if (event.kind == mvcc::EventKind::put) return is_json ? R"({"kv":)" : "";
  return is_json ? R"({"type":"DELETE","kv":)" : "\x08\x01";
}

KeyValueFields fields_in(const codec::KeyValueView& kv) { return {kv.key, kv.value, kv.versions}; }

}  // namespace

WatchMessage::WatchMessage(Encoding encoding, const etcdserverpb::WatchResponse& rest, std::vector<codec::EventList> frames)
    : is_json_(encoding == Encoding::json), rows_(encoding), frames_(std::move(frames)) {
  CONCLAVE_ASSERT(!frames_.empty());
  if (is_json_) {
    head_ = R"({"result":)" + to_json(rest);
    head_.back() = ',';  // the header is always there, so a comma may follow
    head_.append(R"("events":[)");
    size_ = json_line_end.size() - 1;  // the first event has no comma
  } else {
    head_ = rest.SerializeAsString();
  }
  size_ += head_.size();
  for (const codec::EventList& frame : frames_) {
    const std::size_t count = frame.size();
    CONCLAVE_ASSERT(count != 0);
    for (std::size_t index = 0; index < count; ++index) {
      const std::size_t bytes = size_of(frame[index]);
      size_ += is_json_ ? bytes + 1 : delimited_size(bytes);
    }
  }
}

std::size_t WatchMessage::size_of(const codec::EventView& event) const {
  std::size_t size = event_start(event, is_json_).size() + rows_.size_of(fields_in(event.kv)) + (is_json_ ? 1 : 0);
  if (event.prev) size += rows_.size_of(fields_in(*event.prev)) + (is_json_ ? json_previous.size() : 0);
  return size;
}

bool WatchMessage::append(std::string& out, const codec::EventView& event) {
  if (!is_at_previous_) {
    if (!rows_.is_within_row()) {
      if (!is_json_) append_length(out, etcdserverpb::WatchResponse::kEventsFieldNumber, size_of(event));
      if (is_json_ && frame_ + event_ != 0) out.push_back(',');
      out.append(event_start(event, is_json_));
    }
    rows_.append(out, mvccpb::Event::kKvFieldNumber, fields_in(event.kv));
    if (rows_.is_within_row()) return false;
  }
  if (event.prev) {
    if (is_json_ && !is_at_previous_) out.append(json_previous);
    rows_.append(out, mvccpb::Event::kPrevKvFieldNumber, fields_in(*event.prev));
    is_at_previous_ = rows_.is_within_row();
    if (is_at_previous_) return false;
  }
  if (is_json_) out.push_back('}');
  return true;
}

std::string WatchMessage::operator()(std::size_t bytes) {
  std::string out;
  out.reserve(bytes + bytes / 2);
  out.append(std::exchange(head_, {}));
  while (frame_ < frames_.size() && out.size() < bytes) {
    if (!append(out, frames_[frame_][event_]) || ++event_ < frames_[frame_].size()) continue;
    event_ = 0;
    ++frame_;
  }
  if (is_json_ && frame_ == frames_.size()) out.append(json_line_end);
  return out;
}

}  // namespace conclave::gateway
