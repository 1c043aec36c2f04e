#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "lease_keeper.hpp"
#include "requests/reads.hpp"

namespace conclave::engine {

/// The way of renewals from this member's clients and back. One goes at once if none is under way; those that come meanwhile are
/// one command, which goes when the one before is back, or after some tens of milliseconds. When commands are slow to come back,
/// the leader is asked for the ages of the leases as well, and whichever answer comes first counts (decision 0304).
///
/// Renewals with time to spare wait for an entry that all members share, so that idle holders cost a few flushes a second however
/// many they are. They are still answered only after their commit.
class Renewals {
 public:
  Renewals(Context& context, Proposals& proposals, Reads& reads, LeaseKeeper& leases)
      : context_(context), proposals_(proposals), reads_(reads), leases_(leases) {}

  /// `client` is as in Flow.
  void renew(ConnectionId connection, RequestId request, std::uint64_t client, WriteRequest write);
  void on_query(MemberId from, LeaseQuery query);
  void on_answer(const LeaseAnswer& answer);
  /// Fails the renewals under way that accept only a commit as their answer, which this member will not see soon.
  void give_up(const std::string& why);

  /// Each pass.
  void flush();
  void tick();
  [[nodiscard]] std::optional<Instant> next_deadline() const { return due_; }

 private:
  struct Renewal {
    ConnectionId connection;
    RequestId request;
    std::uint64_t client = 0;
    std::vector<LeaseId> ids;
    bool accepts_ages = false;
  };
  /// The renewals of one command that have no answer yet.
  struct Group {
    Identity identity;
    std::vector<Renewal> renewals;
    Instant since;
    Instant next_query;
    bool unhurried = false;
  };
  /// A round is the requests that a caller sends before it gets a response.
  struct Caller {
    LeaseId lease{};  // the first one of its latest request
    Instant round_began{};
    std::optional<Instant> answered{};  // nothing: the round goes on
    std::uint64_t paced_rounds = 0;     // in a row, each after a pause
  };
  enum class Habit : std::uint8_t {
    waits,      ///< a late response may hold up its next renewal
    one_lease,  ///< it renews the same lease as before
    timer,      ///< it renews several leases, each when it is due
  };

  /// Notes the request, and returns what is known of its caller.
  [[nodiscard]] Habit note_request(const Renewal& renewal);
  [[nodiscard]] bool has_time_to_spare(LeaseId id) const;
  void advance_due();
  void submit(const Identity& identity, std::uint64_t client, std::vector<Renewal> renewals, bool unhurried);
  void on_outcome(std::uint64_t number, const Outcome& outcome);
  void query(std::uint64_t number, Group& group);
  /// Ascending, and each once.
  [[nodiscard]] static std::vector<LeaseId> ids_in(const std::vector<Renewal>& renewals);

  Context& context_;
  Proposals& proposals_;
  Reads& reads_;
  LeaseKeeper& leases_;
  std::map<std::pair<std::string, std::uint64_t>, std::vector<Renewal>> gathered_;  // by user and credential: a command has one
  std::size_t gathered_ids_ = 0;
  bool gathered_hurry_ = false;  // one of them has no time to spare
  std::optional<Instant> due_;
  Instant committed_at_{};
  std::size_t hurried_under_way_ = 0;
  std::map<std::uint64_t, Caller> callers_;  // by Flow::client
  Instant next_sweep_{};
  Instant hurried_until_{};                   // holders that were last told an age have little time to spare
  std::map<std::uint64_t, Group> under_way_;  // the oldest first
  std::set<std::uint64_t> to_query_;          // those of them with a renewal that accepts ages
  // An answer to an earlier process of this member must not match.
  std::uint64_t next_number_ = Prng(context_.prng).split(3).next() >> 1U;
};

}  // namespace conclave::engine
