#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "shared.hpp"
#include "wire.hpp"

namespace conclave::client {

/// The program's watches across links: each is made again on a new link from the first revision it has not delivered, so that the
/// program sees every revision once, in order and whole.
class WatchBook {
 public:
  explicit WatchBook(Shared& shared) : shared_(shared) {}

  LocalWatchId add(WatchOptions options);
  /// `with`: a write under way that it begins with; zero: at once.
  LocalWatchId add_turn(TurnOptions options, OperationId with);
  /// Sends the cancellation if the watch was asked for on the present link.
  void remove(LocalWatchId id);
  /// As in SessionCore.
  void pause(LocalWatchId id);
  void resume(LocalWatchId id);

  /// Makes what is not made on this link yet.
  void flush(LinkId link);
  /// Another link is used from now on, but `link` still answers. Watches go on over the next one; those that begin with a write
  /// stay with it, and those of which nobody has said where they begin wait for that word if the member is of use.
  void on_link_retired(LinkId link, bool is_of_use);
  void on_link_lost(LinkId link);
  /// An answer on a link that retired tells where a watch begins.
  [[nodiscard]] bool awaits(LinkId link) const;
  /// A request leaves on `link` as `wire_id`: the watch that begins with it goes first.
  void on_sending(OperationId operation, LinkId link, std::uint64_t wire_id);
  /// `made`: the key that a sequence put completed, else empty; why the write failed.
  void on_write_done(OperationId operation, const Result<std::string>& made);
  enum class After { done, elsewhere, log_in, not_ours };
  [[nodiscard]] After on_reply(std::uint64_t wire_id, const WireReply& reply);
  void on_push(EventsPush&& push);
  void on_push(const BookmarkPush& push);
  [[nodiscard]] After on_push(const WatchEndedPush& push);
  void on_push(const TurnPush& push);
  /// Those that are not made end with it.
  void on_login_refused(const Error& why);
  void end_all(const Error& why);
  /// Ends the watches that have a position in the history. Turns stay: their keys are there or gone.
  void end_begun(const Error& why);
  [[nodiscard]] bool has_to_ask() const { return !unmade_.empty(); }
  [[nodiscard]] std::optional<Instant> next_deadline() const;

 private:
  struct Watch {
    std::optional<TurnOptions> turn;
    WatchOptions options;
    Revision next;               ///< zero: not known yet where it starts
    std::uint64_t wire_id = 0;   ///< of the request that makes it
    OperationId with;            ///< it begins when that write is done; zero: it may begin
    std::optional<LinkId> link;  ///< where it was asked for; nothing: it has to be
    WatchEvents partial;         ///< a revision that spans frames
    Instant not_before{};
    std::uint32_t refusals = 0;
    bool is_paused = false;
  };

  using Watches = std::map<LocalWatchId, Watch>;

  void ask(LocalWatchId id, Watch& watch, LinkId link, std::uint64_t with);
  void take_back(const Watch& watch, LocalWatchId id);
  void move(LocalWatchId id, Watch& watch);
  void end(LocalWatchId id, Error reason, Revision oldest);
  [[nodiscard]] Watches::iterator find(std::uint64_t number, Watches::iterator near);
  void deliver_part(LocalWatchId id, Watch& watch, const EventsPush& push);
  [[nodiscard]] After make_again(LocalWatchId id, Watch& watch, Errc why);
  [[nodiscard]] bool is_passing(Errc code) const;

  Shared& shared_;
  std::uint64_t next_id_ = 1;
  Watches watches_;
  std::set<LocalWatchId> unmade_;  // those not asked for on the present link: what a request costs does not grow with the others
  std::map<std::uint64_t, LocalWatchId> asked_;
  std::optional<LinkId> retired_;
  std::map<OperationId, LocalWatchId> beginning_;  // with a write that is under way
};

}  // namespace conclave::client
