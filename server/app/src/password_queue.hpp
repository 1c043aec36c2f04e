#pragma once

#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "conclave/base/time.hpp"
#include "conclave/engine/event.hpp"
#include "conclave/engine/ports.hpp"

namespace conclave::app {

/// Decides which password is hashed next, so that failing logins do not delay good ones. It has no thread and no clock.
///
/// - A password that was checked before is answered at once, and equal checks share one hash.
/// - Each check counts against its user and its host until it succeeds or the minute ends. All unknown users count as one. The
/// check with the lowest count runs next, and among equals the newest, so that a burst does not delay logins that come after it.
/// - Every fourth turn goes to the oldest job, so that none waits forever.
/// - A full queue refuses the check with the highest count as overloaded.
class PasswordQueue {
 public:
  using Answers = std::vector<engine::PasswordDone>;
  struct Job {
    std::string password;
    std::optional<std::string> verifier{};  ///< nothing: make one
    bool known_right = false;               ///< it needs no hash
  };

  /// `fingerprint` identifies user, verifier and password without revealing them. Both return the answers that are ready at once,
  /// which may be for other tickets.
  [[nodiscard]] Answers add_check(std::uint64_t ticket, std::string fingerprint, engine::PasswordCheck login, Instant now);
  [[nodiscard]] Answers add_make(std::uint64_t ticket, std::string password);

  [[nodiscard]] bool empty() const { return waiting_.empty(); }
  /// Requires !empty(), and that the job before was finished.
  [[nodiscard]] Job start();
  /// `verifier` is the result of a job that makes one.
  [[nodiscard]] Answers finish(bool is_right, const std::string& verifier);

 private:
  struct Entry {
    Job job;
    std::vector<std::uint64_t> tickets;
    std::string fingerprint{};
    std::string user{};  // empty for all unknown users
    std::string host{};
  };
  using Entries = std::list<Entry>;
  /// A bounded set that evicts the least recently used items.
  class RecentSet {
   public:
    [[nodiscard]] bool contains(const std::string& item);
    void insert(const std::string& item);

   private:
    std::unordered_set<std::string> newer_;
    std::unordered_set<std::string> older_;
  };

  [[nodiscard]] Answers enqueue(Entry entry);
  [[nodiscard]] Entries::iterator choose();
  void count(const Entry& entry, int change);
  [[nodiscard]] int counted(const std::string& key) const;
  [[nodiscard]] int penalty(const Entry& entry) const;

  Entries waiting_;  // oldest first
  std::optional<Entry> running_;
  RecentSet right_;
  RecentSet wrong_;
  std::unordered_map<std::string, int> unproven_;  // checks by user, by host, and by both
  Instant counts_until_{};
  std::uint64_t turns_ = 0;
};

}  // namespace conclave::app
