#include "watch_backlog.hpp"

#include <utility>

#include "conclave/base/assert.hpp"

namespace conclave::gateway {

void WatchBacklog::add(std::int64_t watch, Revision revision, const codec::EventList& events, bool merges) {
  Message*& message = newest_[watch];
  if (!merges || message == nullptr || message->bytes + events.frame().size() > message_bytes_max)
    message = &messages_.emplace_back(Message{watch});
  message->last = revision;
  message->bytes += events.frame().size();
  message->events.push_back(events);
}

WatchBacklog::Message WatchBacklog::take() {
  CONCLAVE_ASSERT(!empty());
  Message message = std::move(messages_.front());
  if (newest_.at(message.watch) == &messages_.front()) newest_.erase(message.watch);
  messages_.pop_front();
  return message;
}

}  // namespace conclave::gateway
