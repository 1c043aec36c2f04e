#include "watch_memory.hpp"

#include <algorithm>
#include <utility>

namespace conclave::engine {
namespace {

constexpr std::size_t shared_frame_bytes_min = 2048;
/// What a link needs to remember one frame for one watch.
constexpr std::size_t delivery_bytes = 128;
constexpr std::uint64_t fair_bytes_min = std::uint64_t{8} << 10U;
/// Longer queues would make no client faster, however much memory there is.
constexpr std::uint64_t all_windows_bytes_max = std::uint64_t{256} << 20U;
constexpr std::size_t window_growth_max = 8;

void append_number(std::string& to, std::uint64_t number) { to.append(reinterpret_cast<const char*>(&number), sizeof(number)); }

}  // namespace

struct WatchMemory::SharedFrame {
  SharedFrame(WatchMemory& owner, std::string identity, Bytes encoded)
      : memory(owner), position(owner.shared_.try_emplace(std::move(identity)).first), bytes(std::move(encoded)) {
    memory.shared_memory_.set_buffers(memory.shared_memory_.bytes() + size());
  }
  ~SharedFrame() {
    memory.shared_memory_.set_buffers(memory.shared_memory_.bytes() - size());
    memory.shared_.erase(position);
  }
  SharedFrame(const SharedFrame&) = delete;
  SharedFrame& operator=(const SharedFrame&) = delete;
  [[nodiscard]] std::size_t size() const { return bytes.size() + position->first.size(); }

  WatchMemory& memory;
  SharedFrames::iterator position;
  Bytes bytes;
};

std::size_t WatchMemory::fair_bytes() const {
  return std::max(std::min(context_.memory.capacity() / 8, all_windows_bytes_max) / (sending_ + 1), fair_bytes_min);
}

std::size_t EventFrame::size_of(const mvcc::Event& event, const mvcc::WatchSpec& spec) {
  return event.kv->size() + (spec.want_previous && event.prev ? event.prev->size() : 0);
}

EventFrame::EventFrame(WatchMemory& memory, const mvcc::EventBatch& batch, std::span<const mvcc::Event> events,
                       const mvcc::WatchSpec& spec)
    : memory_(memory), batch_(batch), events_(events), spec_(spec) {
  for (const mvcc::Event& event : events) estimate_ += size_of(event, spec);
  if (estimate_ < shared_frame_bytes_min) return;
  // A revision changes no key twice, so this names the events.
  append_number(identity_, batch.revision.value());
  identity_.push_back(spec.keys_only ? 'k' : 'v');
  for (const mvcc::Event& event : events) {
    append_number(identity_, 2 * event.kv->key().size() + (spec.want_previous && event.prev ? 1 : 0));
    identity_.append(event.kv->key());
  }
  if (const auto known = memory.shared_.find(identity_); known != memory.shared_.end()) shared_ = known->second.lock();
}

const Bytes& EventFrame::encoded() {
  if (shared_) return shared_->bytes;
  if (!small_.empty()) return small_;
  ++memory_.context_.counters.event_encodings;
  Bytes bytes = memory_.context_.ports.events.encode(events_, batch_.user, spec_.want_previous, spec_.keys_only);
  if (identity_.empty()) return small_ = std::move(bytes);
  shared_ = std::make_shared<const WatchMemory::SharedFrame>(memory_, identity_, std::move(bytes));
  shared_->position->second = shared_;
  return shared_->bytes;
}

EventQueue::~EventQueue() { on_written(queued()); }

/// One round of writes can bring megabytes of events, so a fixed window would leave a fast reader behind.
std::size_t EventQueue::window() const {
  const std::size_t least = std::min(memory_.context_.config.watch_queue_bytes_max, memory_.fair_bytes());
  return std::clamp(recently_written_.at(memory_.context_.now), least, window_growth_max * least);
}

std::size_t EventQueue::need_of(const EventFrame& frame, std::size_t watches) const {
  return watches * delivery_bytes + (frame.shared_ && !is_collecting() ? 0 : frame.estimate_);
}

bool EventQueue::fits(std::size_t need) const {
  // An event cannot be split, so any frame must fit into an account that is empty.
  need = std::min(need, memory_.context_.memory.capacity() / 16);
  if (share_.fits(need)) return true;
  // Watches always get this much, or slow readers of ranges could stop them.
  return !is_collecting() && memory_.shared_memory_.bytes() + memory_.own_bytes_ + need <= memory_.context_.memory.capacity() / 8;
}

void EventQueue::set_own_bytes(std::uint64_t bytes) {
  memory_.own_bytes_ -= share_.bytes();
  share_.set_buffers(std::min(bytes, queued()));
  memory_.own_bytes_ += share_.bytes();
}

void EventQueue::add(std::size_t credit) {
  if (queued() == 0 && credit != 0) ++memory_.sending_;
  pushed_ += credit;
}

void EventQueue::add(EventFrame& frame, std::size_t watches, std::size_t credit) {
  if (credit == 0) return;  // the link has dropped it
  add(credit);
  if (frame.shared_) held_.push_back({pushed_, frame.shared_});
  if (is_collecting()) share_.grow(frame.shared_ ? frame.shared_->size() : frame.small_.size());
  set_own_bytes(share_.bytes() + watches * delivery_bytes + frame.small_.size());
}

void EventQueue::on_written(std::size_t credit) {
  recently_written_.add(credit, memory_.context_.now);
  if (queued() != 0 && credit >= queued()) --memory_.sending_;
  written_ += std::min(credit, queued());
  drains_ = drains_ && queued() != 0;
  while (!is_collecting() && !held_.empty() && held_.front().until <= written_) held_.pop_front();
  set_own_bytes(share_.bytes());
}

bool EventQueue::begin_collecting() {
  if (is_collecting()) return true;
  drains_ = queued() != 0;
  share_.set_growing(!drains_);
  return !drains_;
}

void EventQueue::end_collecting() {
  if (!is_collecting()) return;
  share_.set_growing(false);
  for (Held& held : held_) held.until = pushed_;
  on_written(0);
}

}  // namespace conclave::engine
