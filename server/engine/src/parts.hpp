#pragma once

#include <deque>
#include <set>
#include <vector>

#include "access/accounts.hpp"
#include "access/root_setup.hpp"
#include "conclave/base/arena.hpp"
#include "conclave/engine/engine.hpp"
#include "context.hpp"
#include "health/reporter.hpp"
#include "health/stall_detector.hpp"
#include "leadership/departure.hpp"
#include "leadership/leadership.hpp"
#include "leases/lease_keeper.hpp"
#include "leases/renewals.hpp"
#include "long_apply.hpp"
#include "maintenance/upkeep.hpp"
#include "membership/admission.hpp"
#include "membership/machine_version.hpp"
#include "membership/member_changes.hpp"
#include "membership/member_records.hpp"
#include "membership/membership_keeper.hpp"
#include "membership/membership_reconciler.hpp"
#include "requests/client_snapshots.hpp"
#include "requests/lag_grace.hpp"
#include "requests/proposals.hpp"
#include "requests/reads.hpp"
#include "watches/watch_feed.hpp"

namespace conclave::engine {

/// The engine's insides. inputs.cpp says what each event does, engine.cpp what a pass does, apply.cpp how entries reach the state.
struct Engine::Parts {
  Parts(const Config& config, Recovered recovered, const Ports& ports, LogSink& log, Prng prng, Instant now);

  [[nodiscard]] Health health() const { return context.health.current(); }

  // inputs.cpp
  void handle(Event& event);
  void handle_or_hold(ClientAsked& asked);
  [[nodiscard]] bool awaits_revision(const ClientBody& body) const;
  void release_held_requests();
  void handle_request(ClientAsked& asked);
  void turn_clients_away(const std::string& why);
  [[nodiscard]] Result<void> may_ask(ConnectionId connection, const ClientBody& body);
  void handle_write(ConnectionId connection, RequestId request, std::uint64_t client, WriteRequest& write);
  void handle_member_change(ConnectionId connection, RequestId request, MemberChange change);
  [[nodiscard]] bool has_room_for_entries() const;
  void handle_peer(PeerSaid& said);
  void handle_durable(const LogDurable& durable);
  void load_if_installed();
  void handle_machine(MachineLoaded& loaded);

  // engine.cpp
  void run_ticks();
  void tick();
  void work();
  bool carry_out_ready();
  void carry_out(raft::Ready& ready);
  void link_to_members();
  void allow_on_disk();
  void leader_changed();
  void announce_if_new(MemberId leader);
  void watch_for_silence();
  void watch_for_stalls();
  void tick_lag_grace();
  void watch_for_log_loss();
  [[nodiscard]] StatusReply status() const;

  // apply.cpp
  void queue_to_apply(const std::vector<raft::EntryPtr>& entries);
  [[nodiscard]] bool applying_can_wait() const;
  void apply_queued();
  [[nodiscard]] bool is_apply_blocked() const { return long_apply || throttled; }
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
  [[nodiscard]] bool is_loading() const { return long_apply && health().loading_snapshot; }
  /// False: the event is not a request that can be refused or answered without the state.
  [[nodiscard]] bool answer_while_loading(const Event& event);
  [[nodiscard]] bool keeps_leases_alive(const Event& event) const;
  void handle_or_defer(Event& event);
  void end_long_apply();
  void end_long_load(MachineLoaded& loaded);
  void handle_deferred();

  raft::Membership applied_membership;  ///< of the start
  Index last_change;                    ///< see Engine::last_change()
  Context context;
  Proposals proposals;
  Reads reads;
  LeaseKeeper leases;
  WatchFeed watches;
  CheckpointKeeper checkpoints;
  HistoryKeeper history;
  HashKeeper hashes;
  CheckpointTurns checkpoint_turns{context, checkpoints};
  BackupRecord backup_record{context, proposals};
  Reporter reporter{context, checkpoint_turns};
  LeaderLatency latency{context};
  Departure departure{context, proposals};
  Leadership leadership{context, proposals, latency};
  MemberRecords records{context, backup_record};
  VersionRaiser version{context, proposals};
  MembershipKeeper members{context, proposals, leadership};
  MemberChanges member_changes{context, members};
  MembershipReconciler reconciler{context, members, leadership};
  ClientSnapshots client_snapshots;
  Accounts accounts;
  RootSetup root_setup{context, proposals};
  Renewals renewals{context, proposals, reads, leases};
  StallDetector stalls{context, proposals, reads};
  LagGrace lag_grace;

  Admission admission = Admission::joining;
  std::deque<HeldRequest> held_requests;  ///< in the order of their arrival
  bool links_departing = false;  ///< the links include members whose removal was not committed

  std::vector<Event> inbox;
  std::shared_ptr<LongApply> long_apply;  ///< null: none is under way
  std::vector<Event> deferred;            ///< until it is done
  std::deque<raft::EntryPtr> to_apply;
  bool throttled = false;  ///< entries wait because the state store is behind
  Instant next_throttled_apply{};
  Instant unblocked_at{};  ///< the last pass that began without is_apply_blocked()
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
  std::optional<MemberId> known_leader;
  std::set<MemberId> known_to_clients;  ///< the members under the first leader, and the leaders that were announced since
  bool was_leader = false;
  Term known_term;
  MachineVersion known_version = context.machine->meta().machine_version;
};

}  // namespace conclave::engine
