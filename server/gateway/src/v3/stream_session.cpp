#include "stream_session.hpp"

#include <utility>

namespace conclave::gateway {

void StreamSessions::remove(const std::shared_ptr<StreamSession>& session) {
  post_([this, session] {
    session->stop_task();
    session->release();
    open_.erase(session);
  });
}

void StreamSessions::clear() {
  for (const auto& session : std::exchange(open_, {})) session->stop_task();
}

void StreamSessions::queue_for_turn(std::weak_ptr<StreamSession> session) {
  if (turns_.empty()) post_([this] { give_turns(); });
  turns_.push_back(std::move(session));
}

/// A few at a time, because each costs a system call: writers need not wait for a whole fan-out, and their events share its messages.
void StreamSessions::give_turns() {
  constexpr int turns_at_once = 16;
  for (int turn = 0; turn < turns_at_once && !turns_.empty(); ++turn) {
    if (const auto session = turns_.front().lock()) session->take_turn();
    turns_.pop_front();
  }
  if (!turns_.empty()) post_([this] { give_turns(); });
}

void StreamSession::take_turn() {
  if (!closing_) task_->written(0);
}

void StreamSessions::on_leader_lost() {
  for (const auto& session : open_) session->on_leader_lost();
}

void StreamSession::open(const CallContext& context, const StreamMethod& method, const StreamOpening& opening) {
  sessions_.add(shared_from_this());
  task_ = method.open(context, opening, *this);
  needs_leader_ = opening.identity.needs_leader;
  if (context.link.lacks_leader_for(opening.identity)) on_leader_lost();
}

void StreamSession::on_leader_lost() {
  if (needs_leader_ && !closing_) fail(api_error(Errc::no_leader, {}));
}

void StreamSession::owe(std::size_t credit) {
  if (closing_) return;
  owed_ += credit;
  if (std::exchange(waiting_for_room_, true)) return;
  when_taken([weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->give_back();
  });
}

void StreamSession::give_back() {
  waiting_for_room_ = false;
  if (!closing_) task_->written(std::exchange(owed_, 0));
}

void StreamSession::close() {
  if (std::exchange(closing_, true)) return;
  sessions_.remove(shared_from_this());
}

}  // namespace conclave::gateway
