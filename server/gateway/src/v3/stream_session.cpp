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
