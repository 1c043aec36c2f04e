#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "shared.hpp"
#include "sorted_queue.hpp"
#include "watch_book.hpp"
#include "wire.hpp"

namespace conclave::client {

/// The program's requests until they are completed: sent, sent again, given up at their deadline. Writes carry the session's
/// sequence, so that a repeat takes effect once. Watches that begin with a write are told of its way.
class Operations {
 public:
  Operations(Shared& shared, WatchBook& watches) : shared_(shared), watches_(watches) {}

  OperationId submit(Request&& request, Instant deadline);
  void cancel(OperationId operation);
  void fail_one(OperationId id, const Error& error);
  void fail_all(const Error& error);
  void fail_all_but_revocations(const Error& error);
  /// Fails the requests that may have changed something; the others stay.
  void fail_sent(const Error& error);
  void on_time();

  /// Sends what may be sent over `link`. `session`: zero while none is open.
  void flush(LinkId link, std::uint32_t in_flight_max, LeaseId session);
  /// What is under way on `link` is still answered there; another link is used from now on.
  void on_link_retired(LinkId link);
  /// What was under way on `link` is sent again.
  void on_link_lost(LinkId link, const std::string& why);
  /// True if the id was of an operation.
  enum class After { done, retry, elsewhere, at_leader, log_in, session_gone, not_ours };
  [[nodiscard]] After on_reply(LinkId link, std::uint64_t wire_id, WireReply&& reply);
  /// There is an answer, but it cannot be read: a repeat would get the same.
  void on_unreadable(LinkId link, std::uint64_t wire_id, const Error& why);
  /// The session cannot be used any more.
  void on_session_gone(LeaseId session);
  /// No session could be opened. If that would not change, what waits for one fails; else this is what it is told at its deadline.
  void on_session_refused(const Error& why);

  /// What is not under way fails with that.
  void on_login_refused(const Error& why);

  [[nodiscard]] bool waits(OperationId operation) const { return operations_.contains(operation); }
  [[nodiscard]] std::size_t size() const { return operations_.size(); }
  [[nodiscard]] bool has_to_send() const { return !to_send_.empty(); }
  [[nodiscard]] bool wants_session() const;
  /// When a write of `session` last ended. Nothing while one may still be repeated, and until flush() has seen the session.
  [[nodiscard]] std::optional<Instant> idle_since(LeaseId session) const {
    return session == sequence_session_ && outstanding_.empty() ? std::optional(last_write_) : std::nullopt;
  }
  /// Something is under way on `link`.
  [[nodiscard]] bool awaits(LinkId link) const;
  /// This request is: it was not answered, given up or cancelled.
  [[nodiscard]] bool awaits(LinkId link, std::uint64_t wire_id);
  /// Nothing that is under way on `link` would fail or change its meaning if it were sent to another member now.
  [[nodiscard]] bool may_repeat_all(LinkId link) const;
  [[nodiscard]] std::optional<Instant> next_deadline() const;

 private:
  using InFlight = SortedQueue<std::pair<std::uint64_t, OperationId>>;  ///< by number on the wire

  struct Operation {
    Operation(Request&& what, Instant until) : request(std::move(what)), deadline(until) {}

    Request request;
    Instant deadline;
    Instant submitted;
    Instant sent{};
    LeaseId session;                 ///< under which the sequence counts
    RequestSeq sequence;             ///< zero: not assigned
    bool may_have_happened = false;  ///< an earlier try was sent and not refused
    bool in_flight = false;
    bool is_at_home = false;  ///< its keys have the user's home before them
    LinkId link;              ///< over which it was sent last
    std::uint64_t wire_id = 0;
    Instant not_before;  ///< pause after a refusal
    std::uint32_t refusals = 0;
    std::string refusal;  ///< the last one
  };

  [[nodiscard]] bool needs_session(const Operation& operation) const;
  [[nodiscard]] bool repeatable(const Operation& operation) const;
  [[nodiscard]] static bool may_have_changed(const Operation& operation);
  [[nodiscard]] bool writes_wait() const;
  [[nodiscard]] std::optional<OperationId> take_answered(LinkId link, std::uint64_t wire_id);
  [[nodiscard]] RequestSeq first_outstanding() const;
  [[nodiscard]] std::vector<OperationId> all() const;
  [[nodiscard]] Bytes encode(const Operation& operation);
  void send(OperationId id, Operation& operation, LinkId link);
  void complete(OperationId id, Result<Reply>&& outcome);
  [[nodiscard]] bool is_filled(LinkId link) const;
  void release_sequence(Operation& operation);
  void give_up(OperationId id, Operation& operation);
  [[nodiscard]] After on_refused(OperationId id, Operation& operation, const WireRefused& refused);
  void retry_later(OperationId id, Operation& operation);

  Shared& shared_;
  WatchBook& watches_;
  std::uint64_t next_id_ = 1;
  std::unordered_map<OperationId, Operation> operations_;
  SortedQueue<std::pair<Instant, OperationId>> deadlines_;
  SortedQueue<OperationId> to_send_;
  std::map<LinkId, InFlight> in_flight_;
  /// The bytes of unanswered large frames, by link and wire id. A request that has timed out still fills the connection.
  std::map<LinkId, std::map<std::uint64_t, std::size_t>> large_frames_;
  std::optional<LinkId> retired_;
  Instant writes_wait_until_{};
  Instant last_write_{};
  LeaseId sequence_session_;
  RequestSeq next_sequence_{1};
  SortedQueue<RequestSeq> outstanding_;
};

}  // namespace conclave::client
