#pragma once

#include <deque>
#include <vector>

#include "access/accounts.hpp"
#include "membership/admission.hpp"
#include "requests/client_snapshots.hpp"
#include "conclave/base/arena.hpp"
#include "conclave/engine/engine.hpp"
#include "context.hpp"
#include "requests/lag_grace.hpp"
#include "leases/lease_keeper.hpp"
#include "long_apply.hpp"
#include "membership/member_changes.hpp"
#include "membership/membership_keeper.hpp"
#include "membership/membership_reconciler.hpp"
#include "requests/proposals.hpp"
#include "requests/reads.hpp"
#include "leases/renewals.hpp"
#include "access/root_setup.hpp"
#include "health/stall_detector.hpp"
#include "stewardship.hpp"
#include "maintenance/upkeep.hpp"
#include "watches/watch_feed.hpp"

namespace conclave::engine {

/// The engine's insides. inputs.cpp says what each event does, engine.cpp what a pass does, apply.cpp how entries reach the state.
struct Engine::Parts {
  Parts(const Config& config, Recovered recovered, const Ports& ports, LogSink& log, Prng prng, Instant now);

  // inputs.cpp
  void handle(Event& event);
  void handle_or_hold(ClientAsked& asked);
  void release_held_requests();
  void handle_request(ClientAsked& asked);
  /// Why this member answers nothing but the status; empty: it serves.
  [[nodiscard]] std::string why_not_serving() const;
  [[nodiscard]] std::string why_left_behind() const;
  void turn_clients_away(const std::string& why);
  [[nodiscard]] Result<void> may_ask(ConnectionId connection, const ClientBody& body);
  void handle_write(ConnectionId connection, RequestId request, std::uint64_t client, WriteRequest& write);
  void handle_member_change(ConnectionId connection, RequestId request, MemberChange change);
  [[nodiscard]] bool has_room_for_entries() const;
  void handle_peer(PeerSaid& said);
  void handle_durable(const LogDurable& durable);
  void load_if_installed();
  void handle_machine(MachineLoaded& loaded);
  void handle_disk(const DiskSpace& space);
  void handle_memory(const MemorySpace& space);

  // engine.cpp
  void run_ticks();
  void tick();
  void work();
  bool carry_out_ready();
  void carry_out(raft::Ready& ready);
  void link_to_members();
  void allow_on_disk();
  void leader_changed();
  void watch_for_silence();
  void watch_for_stalls();
  void tick_lag_grace();
  void watch_for_log_loss();
  [[nodiscard]] StatusReply status() const;

  // apply.cpp
  void queue_to_apply(const std::vector<raft::EntryPtr>& entries);
  [[nodiscard]] bool applying_can_wait() const;
  void apply_queued();
  [[nodiscard]] bool must_wait_for_state(const raft::Entry& next);
  void apply(const raft::EntryPtr& entry);
  /// `long_done` is null unless the worker has applied it.
  void on_applied(const raft::Entry& entry, const mvcc::Batch& batch, mvcc::ApplyResult result, const LongApply* long_done);
  void on_membership_applied(const raft::Membership& membership);
  void on_access_changed();
  void tell(const mvcc::Batch& batch, mvcc::ApplyResult& result, bool was_long);

  // long_apply.cpp
  void begin_long_apply(raft::EntryPtr entry, const mvcc::Batch& batch);
  [[nodiscard]] LoadKeys when_to_load_keys() const;
  void begin_long_load();
  [[nodiscard]] bool is_loading() const { return long_apply && !long_apply->entry; }
  [[nodiscard]] std::string why_loading() const;
  /// False: the event is not a request that can be refused or answered without the state.
  [[nodiscard]] bool answer_while_loading(const Event& event);
  void handle_or_defer(Event& event);
  void end_long_apply();
  void end_long_load(MachineLoaded& loaded);
  void handle_deferred();

  raft::Membership applied_membership;  ///< of the start
  Context context;
  Proposals proposals;
  Reads reads;
  LeaseKeeper leases;
  WatchFeed watches;
  CheckpointKeeper checkpoints;
  HistoryKeeper history;
  HashKeeper hashes;
  Stewardship stewardship;
  MembershipKeeper members;
  MemberChanges member_changes;
  MembershipReconciler reconciler;
  ClientSnapshots client_snapshots;
  Accounts accounts;
  RootSetup root_setup{context, proposals};
  Renewals renewals{context, proposals, reads, leases, stewardship};
  StallDetector stalls{context, proposals, reads};
  LagGrace lag_grace;

  Admission admission = Admission::joining;
  std::deque<HeldRequest> held_requests;  ///< in the order of their arrival
  bool links_departing = false;  ///< the links include members whose removal was not committed
  bool log_lost = false;  ///< and this member has said so

  std::vector<Event> inbox;
  std::shared_ptr<LongApply> long_apply;  ///< null: none is under way
  std::vector<Event> deferred;            ///< until it is done
  std::deque<raft::EntryPtr> to_apply;
  bool throttled = false;  ///< entries wait because the state store is behind
  Instant next_throttled_apply{};
  std::size_t to_apply_bytes = 0;         ///< of entries that came since all were applied
  std::size_t applied_bytes = 0;          ///< of entries that came to be applied in this pass
  Index log_durable;                      ///< as raft said last
  Index durable;                          ///< last told to the state store
  std::optional<raft::Write> installing;  ///< the install write whose machine is not loaded yet; its entries are empty
  bool install_loading = false;
  raft::WriteId last_durable;
  Arena arena;
  std::uint64_t access_revision = 0;  ///< of the rules that watches were last held against

  Instant next_tick;
  Instant last_run;
  Duration without_leader{};  ///< the sum of ticks, because a pause of this process says nothing about its leader
  std::optional<MemberId> known_leader;
  bool was_leader = false;
  Term known_term;
};

}  // namespace conclave::engine
