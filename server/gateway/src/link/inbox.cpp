#include "inbox.hpp"

#include <asio/post.hpp>
#include <iterator>

namespace conclave::gateway {

void Inbox::flush() {
  if (added_.empty()) return;
  bool wake = false;
  {
    const std::scoped_lock lock(mutex_);
    wake = flushed_.empty();
    flushed_.insert(flushed_.end(), std::make_move_iterator(added_.begin()), std::make_move_iterator(added_.end()));
  }
  added_.clear();
  if (wake) asio::post(io_, [this] { drain(); });
}

void Inbox::drain() {
  std::vector<Item> all;
  {
    const std::scoped_lock lock(mutex_);
    all.swap(flushed_);
  }
  for (const Item& item : all) hand_on(item);
}

void Inbox::hand_on(const Item& item) {
  if (const auto* answer = std::get_if<Answer>(&item.news))
    return link_.on_reply(item.connection, answer->request, answer->header, answer->body);
  if (const auto* events = std::get_if<PushedEvents>(&item.news)) return link_.on_events(item.connection, *events);
  StreamSink* const sink = link_.sink_of(item.connection);
  if (sink == nullptr) return;
  if (const auto* bookmark = std::get_if<PushedBookmark>(&item.news)) return sink->on_bookmark(*bookmark);
  if (const auto* ended = std::get_if<Ended>(&item.news)) return sink->on_watch_ended(ended->watch, ended->why);
  if (const auto* turn = std::get_if<Turn>(&item.news)) return sink->on_turn(turn->watch, turn->fired);
  if (const auto* news = std::get_if<LeaderNews>(&item.news)) sink->on_leader_news(news->has_leader);
}

}  // namespace conclave::gateway
