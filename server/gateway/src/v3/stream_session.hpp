#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <set>

#include "stream_task.hpp"

namespace conclave::gateway {

class StreamSession;

/// The streams that are open on one HTTP thread.
class StreamSessions {
 public:
  /// `post` runs something later on that thread.
  explicit StreamSessions(std::function<void(std::function<void()>)> post) : post_(std::move(post)) {}

  void add(const std::shared_ptr<StreamSession>& session) { open_.insert(session); }
  /// Lets go of a session, which may be within a call of its own, after that.
  void remove(const std::shared_ptr<StreamSession>& session);
  /// Ends those that were opened with `hasleader`.
  void on_leader_lost();
  void clear();
  void queue_for_turn(std::weak_ptr<StreamSession> session);

 private:
  void give_turns();

  std::function<void(std::function<void()>)> post_;
  std::deque<std::weak_ptr<StreamSession>> turns_;  // not empty: give_turns() is posted or runs
  std::set<std::shared_ptr<StreamSession>> open_;
};

/// What all encodings of a stream have in common: its task, and the credit of what has left for the network.
class StreamSession : public MessageSink, public std::enable_shared_from_this<StreamSession> {
 public:
  /// `sessions` outlives it.
  explicit StreamSession(StreamSessions& sessions) : sessions_(sessions) {}

  void owe(std::size_t credit) final;
  void await_turn() final { sessions_.queue_for_turn(weak_from_this()); }
  void take_turn();
  void on_leader_lost();
  /// Not part of close(): a send may close the session, and its task goes on using the sink until it returns.
  void stop_task() { task_->stop(); }
  /// After the last call to it: ends what is still open towards the client.
  virtual void release() {}

 protected:
  void open(const CallContext& context, const StreamMethod& method, const StreamOpening& opening);
  [[nodiscard]] StreamTask& task() { return *task_; }
  [[nodiscard]] bool closing() const { return closing_; }
  /// Nothing will come of the session any more.
  void close();
  /// Calls `then` when the client has taken everything, or is gone.
  virtual void when_taken(std::function<void()> then) = 0;

 private:
  void give_back();

  StreamSessions& sessions_;
  std::shared_ptr<StreamTask> task_;
  std::size_t owed_ = 0;  // credit of messages whose leaving was not told to the task yet
  bool waiting_for_room_ = false;
  bool closing_ = false;
  bool needs_leader_ = false;
};

}  // namespace conclave::gateway
