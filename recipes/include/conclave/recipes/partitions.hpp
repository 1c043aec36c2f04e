#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "conclave/recipes/hold.hpp"

namespace conclave::recipes {

/// One member of a group.
struct PartitionOptions {
  std::chrono::milliseconds ttl{10'000};  ///< 2 s at least: how long the parts of a process that died have no owner
  std::string owner{};                    ///< shown to others; empty: HOST:PID
  std::string note{};                     ///< shown to others
  /// How long the program may keep a part after its stop token was requested. Then the part is lost, and its guard fails.
  std::chrono::milliseconds release_timeout{10'000};
  /// A name that this member keeps across restarts, such as that of its pod. It then ends its predecessor at once, whose parts
  /// would have no owner for a TTL. If that process still runs, only the guards keep the two apart until it notices.
  std::string member_id{};
};

/// A part that this member owns. Work on it until stop_token() is requested, and then destroy it: only then does the next owner get
/// it. A part that is destroyed unasked is assigned again, with a new guard. Move-only; may outlive its group and its client.
class Part {
 public:
  /// As in the group's list.
  [[nodiscard]] const std::string& name() const { return name_; }
  /// For any request: it is refused with Errc::fenced once this member does not own the part any more.
  [[nodiscard]] const Guard& guard() const { return hold_.guard(); }
  /// The fencing token: greater than that of every earlier owner of this part.
  [[nodiscard]] Revision token() const { return hold_.token(); }
  /// As Hold::is_held.
  [[nodiscard]] bool is_held() const { return hold_.is_held(); }
  /// As Hold::certain_for.
  [[nodiscard]] std::chrono::milliseconds certain_for() const { return hold_.certain_for(); }
  /// Requested when the part is to move to another member, or is lost.
  [[nodiscard]] std::stop_token stop_token() const { return stop_; }
  /// Waits until stop_token() is requested.
  Result<void> wait_stop(Wait wait = {});
  void wait_stop(std::function<void(Result<void>)> done, Wait wait = {});

 private:
  friend class Partitions;
  Part(std::string name, Hold hold, std::stop_token stop)
      : name_(std::move(name)), hold_(std::move(hold)), stop_(std::move(stop)) {}
  std::string name_;
  Hold hold_;
  std::stop_token stop_;
};

/// A member and the parts that it owns.
struct PartitionOwner {
  Holder member;  ///< only its lease is known if it is leaving the group
  std::vector<std::string> parts;
};

/// Named parts that the live members of a group share evenly.
///
///     conclave::recipes::Partitions shards(client, "indexer", {"a-h", "i-q", "r-z"});
///     while (auto part = shards.next()) std::thread([part = std::move(*part)] { index_until_stopped(part); }).detach();
///
/// - **Safety.** At any moment at most one owner's guard is accepted for a part; by local clocks as with Mutex. A part is given up,
///   or its owner's lease ends, before another member takes it.
/// - **Balance.** Once the members stay the same, their shares differ by at most one part. A member that joins moves only the parts
///   that it gets, and one that leaves only those that it had.
/// - **Lost lease.** All parts are lost and their stop tokens requested. The member joins again by itself, as the youngest.
/// - **Unknown outcome, cancellation.** There is none. A next() that fails leaves the part for the following call.
/// - **The list** has 1 to 8,192 names, under the rules for the names of locks, and is the same for all members in any order. While
///   members with another list are alive, next() fails with invalid_argument; the member joins once they are gone.
/// - **Cost.** One lease and one watch for each member, which keeps the group's keys in memory. One write to give up a part, and
/// one
///   to take up to 100. No member coordinates the others.
///
/// All functions may be called from any thread, the blocking ones not from callbacks of the client.
class Partitions {
 public:
  Partitions(Client& client, std::string name, std::vector<std::string> parts, PartitionOptions options = {});
  Partitions(Partitions&&) noexcept;
  Partitions& operator=(Partitions&&) noexcept;
  /// Begins to leave the group, without waiting.
  ~Partitions();

  /// Waits until this member gets one more part. The first call joins the group; keep calling it, because the member owns its share
  /// whether or not the program asks for it. Errors: those of wait.hpp; called_off also after leave(); refusals.
  Acquired<Part> next(Wait wait = {});
  void next(std::function<void(Acquired<Part>)> done, Wait wait = {});
  /// Leaves the group for good: requests the stop of all parts, and waits until they are destroyed or their release_timeout has
  /// passed. After an error it goes on in the background.
  Result<void> leave(Wait wait = {});
  void leave(std::function<void(Result<void>)> done, Wait wait = {});
  /// The members, the oldest first, at one revision. It does not join the group, and needs no list of parts.
  Result<std::vector<PartitionOwner>> status(Wait wait = {std::chrono::seconds(5), {}});
  void status(std::function<void(Result<std::vector<PartitionOwner>>)> done, Wait wait = {std::chrono::seconds(5), {}});

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace conclave::recipes
