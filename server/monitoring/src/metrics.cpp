#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "conclave/base/alarms.hpp"
#include "conclave/engine/declaration.hpp"
#include "conclave/grpc/counters.hpp"
#include "etcd_metrics.hpp"
#include "health.hpp"
#include "member_role.hpp"

namespace conclave::monitoring {
namespace {

using http::MetricsPage;

double number(std::uint64_t value) { return static_cast<double>(value); }

void add_has_leader(MetricsPage& page, bool has_leader) {
  for (const char* const name : {"conclave_raft_has_leader", "etcd_server_has_leader"})
    page.gauge(name, "1 if this member knows a leader, else 0", has_leader ? 1 : 0);
}

void add_raft(MetricsPage& page, const raft::Status& raft, const engine::Counters& counters) {
  page.gauge("conclave_raft_term", "Current Raft term", number(raft.term.value()));
  page.gauge("conclave_raft_is_leader", "1 if this member is the leader, else 0", raft.role == raft::Role::leader ? 1 : 0);
  add_has_leader(page, raft.leader.has_value());
  using raft::Role;
  for (const Role role : {Role::follower, Role::pre_candidate, Role::candidate, Role::leader, Role::learner}) {
    page.gauge("conclave_raft_role", "1 for this member's current Raft role, 0 for the other roles", raft.role == role ? 1 : 0,
               {{"role", std::string(name_of(role))}});
  }
  page.gauge("conclave_raft_last_index", "Index of the last entry in the Raft log", number(raft.last.value()));
  page.gauge("conclave_raft_committed_index", "Index of the last log entry known to be committed", number(raft.committed.value()));
  page.gauge("conclave_raft_applied_index", "Index of the last log entry applied to the store", number(raft.applied.value()));
  page.gauge("conclave_raft_durable_index", "Index of the last log entry flushed to this member's disk",
             number(raft.durable.value()));
  page.gauge("conclave_raft_log_entries", "Number of entries in the Raft log",
             number(raft.last.value() + 1 - std::min(raft.first.value(), raft.last.value() + 1)));
  page.counter("conclave_raft_leader_changes_total", "Total number of leader changes seen by this member",
               number(counters.leader_changes));
  page.counter("conclave_raft_proposals_total", "Total number of log entries proposed by this member", number(counters.proposals));
  page.counter("conclave_raft_read_rounds_total", "Total number of quorum rounds for linearizable reads",
               number(counters.read_rounds));
  page.counter("conclave_raft_snapshots_installed_total", "Total number of snapshots received and installed",
               number(counters.snapshots_installed));
  for (const raft::PeerStatus& peer : raft.peers) {
    const http::Labels label = {{"peer", to_string(peer.id)}};
    page.gauge("conclave_raft_peer_lag_entries", "Number of log entries that the peer has not acknowledged (leader only)",
               number(raft.last.value() - std::min(peer.match.value(), raft.last.value())), label);
    page.gauge("conclave_raft_peer_active", "1 if the peer responded within the election timeout (leader only)",
               peer.active ? 1 : 0, label);
    page.gauge("conclave_raft_peer_snapshotting", "1 while a snapshot is being sent to the peer (leader only)",
               peer.snapshotting ? 1 : 0, label);
  }
}

void add_membership(MetricsPage& page, const raft::Membership& membership) {
  std::map<std::pair<std::string, std::string>, std::uint64_t> counts;
  std::vector<std::string> missing = engine::declared_names(membership.settings);
  for (const raft::Member& member : membership.members) {
    ++counts[{member.zone, member_role(membership, member)}];
    std::erase(missing, member.name);
  }
  for (const auto& [place, count] : counts) {
    page.gauge("conclave_zone_members", "Number of members of the cluster, by zone and role", number(count),
               {{"zone", place.first}, {"role", place.second}});
  }
  page.gauge("conclave_declared_members_missing", "Number of declared members that are not in the cluster", number(missing.size()));
}

void add_requests(MetricsPage& page, const Meter& meter, const engine::Counters& counters) {
  for (std::size_t kind = 0; kind < request_kinds; ++kind) {
    const auto name = static_cast<RequestKind>(kind);
    const std::string label(name_of(name));
    for (std::size_t outcome = 0; outcome < Meter::outcomes; ++outcome) {
      const std::uint64_t count = meter.answered(name, outcome);
      // An alert takes the rate of these, which misses the first refusals unless the series starts at zero.
      const bool has_alert = static_cast<Errc>(outcome) == Errc::overloaded && (name == RequestKind::write || name == RequestKind::read);
      if (count == 0 && outcome != 0 && !has_alert) continue;
      std::string what(outcome == 0 ? "ok" : name_of(static_cast<Errc>(outcome)));
      std::replace(what.begin(), what.end(), ' ', '_');
      page.counter("conclave_requests_total", "Total number of completed requests, by kind and outcome", number(count),
                   {{"kind", label}, {"outcome", what}});
    }
    page.histogram("conclave_request_seconds", "Request latency from arrival to response, by kind", meter.latency(name),
                   {{"kind", label}});
  }
  page.counter("conclave_requests_forwarded_total", "Total number of writes forwarded to the leader", number(counters.forwarded));
  page.counter("conclave_requests_overloaded_total", "Total number of writes rejected because too many were pending",
               number(counters.refused_overload));
  page.counter("conclave_reads_total", "Total number of reads, by consistency level", number(counters.reads_linearizable),
               {{"consistency", "linearizable"}});
  page.counter("conclave_reads_total", "", number(counters.reads_local), {{"consistency", "local"}});
  page.counter("conclave_commands_proposed_total", "Total number of commands proposed by this member",
               number(counters.commands_proposed));
  page.counter("conclave_commands_applied_total", "Total number of commands applied to the store",
               number(counters.commands_applied));
}

void add_loop(MetricsPage& page, const Meter& meter, const engine::Counters& counters) {
  page.histogram("conclave_log_write_seconds", "Latency from appending log entries until they are flushed to disk",
                 meter.log_write());
  page.histogram("conclave_disk_flush_seconds", "Latency of one write and flush of the log file, without queueing",
                 meter.disk_flush());
  page.histogram("conclave_commit_seconds", "Latency from appending log entries until they are committed and applied",
                 meter.commit());
  page.histogram("conclave_loop_pass_seconds", "Duration of one iteration of the main loop", meter.pass());
  page.counter("conclave_log_written_bytes_total", "Total bytes written to the Raft log", number(meter.log_bytes()));
  page.counter("conclave_checkpoints_total", "Total number of checkpoints started", number(counters.checkpoints));
}

void add_state(MetricsPage& page, const engine::StatusReply& status, const engine::Engine& engine) {
  page.gauge("conclave_keys", "Number of keys", number(status.key_count));
  page.gauge("conclave_data_bytes", "Size of current keys and values, as counted against the quota", number(status.data_bytes));
  page.gauge("conclave_db_bytes", "Size of the database on disk after the last checkpoint", number(status.db_size));
  page.gauge("conclave_revision", "Current revision of the store", number(status.revision.value()));
  page.gauge("conclave_compacted_revision", "Revision up to which the history has been compacted",
             number(status.compacted.value()));
  page.gauge("conclave_leases", "Number of leases, including sessions", number(status.lease_count));
  if (!engine.is_applying_long()) {
    page.gauge("conclave_sessions", "Number of client sessions", number(engine.machine().session_count()));
    page.gauge("conclave_history_window_bytes", "Size of the revision history kept in memory", number(engine.machine().window_bytes()));
  }
  const auto [reader_bytes, reader_bytes_max] = engine.reader_memory();
  page.gauge("conclave_reader_memory_bytes", "Memory of the events, responses and requests that wait for clients", number(reader_bytes));
  page.gauge("conclave_reader_memory_limit_bytes", "Memory that the events and responses that wait for clients may take", number(reader_bytes_max));
  const engine::ScrubStatus& scrub = engine.scrub();
  page.gauge("conclave_scrub_last_timestamp_seconds", "End of the last complete scrub; 0 if there was none", static_cast<double>(scrub.ended_millis) / 1000);
  page.gauge("conclave_scrub_read_bytes", "Bytes read by the running scrub, or else by the last", number(scrub.read_bytes));
  page.gauge("conclave_scrub_damaged", "Number of damaged pieces that the last scrub could not repair", number(scrub.damaged));
  page.counter("conclave_scrub_mended_total", "Total number of damaged pieces that were repaired", number(scrub.mended));
  page.gauge("conclave_cluster_time_seconds", "Cluster time, the clock by which leases expire",
             static_cast<double>(status.cluster_time_millis) / 1000);
  if (status.backup_behind)
    page.gauge("conclave_backup_behind_seconds", "Age of the oldest write that is not yet in the continuous backup (leader only)",
               std::chrono::duration<double>(*status.backup_behind).count());
  if (const auto& backup = status.backup) {
    const auto in_seconds = [](std::int64_t millis) { return static_cast<double>(millis) / 1000; };
    page.gauge("conclave_backup_bytes", "Size of the continuous backup (leader only)", number(backup->bytes));
    page.gauge("conclave_backup_files", "Number of files in the continuous backup (leader only)", number(backup->files));
    page.gauge("conclave_backup_span_seconds", "Length of the time range that can be restored from the backup (leader only)",
               in_seconds(backup->last_millis - backup->first_millis));
    page.gauge("conclave_backup_checked_timestamp_seconds", "Time of the last backup check in Unix seconds (leader only)",
               in_seconds(backup->checked_millis));
  }
  const bool backup_warns = status.backup && !status.backup->warning.empty();
  page.gauge("conclave_backup_warning", "1 while conclavectl backup status shows a warning, else 0", backup_warns ? 1 : 0);
  for (const Alarm& alarm : all_alarms) {
    page.gauge("conclave_alarm", "1 while the alarm is active, else 0", is_raised(alarm.id, status.alarms) ? 1 : 0,
               {{"alarm", std::string(alarm.name)}});
  }
  page.gauge("conclave_info", "Always 1; the labels identify this member and its version", 1,
             {{"name", status.name},
              {"member", to_string(status.member)},
              {"cluster", to_string(status.cluster)},
              {"version", status.version}});
}

void add_watches(MetricsPage& page, const engine::StatusReply& status, const engine::Counters& counters) {
  page.gauge("conclave_watches", "Number of watches on this member", number(status.watch_count));
  page.counter("conclave_watch_events_total", "Total number of events sent, counted once for each watch",
               number(counters.events_pushed));
  page.counter("conclave_watch_frames_total", "Total number of event frames sent to clients", number(counters.event_frames_pushed));
  page.counter("conclave_watch_encodings_total", "Total number of event batches encoded; identical watches share one",
               number(counters.event_encodings));
  page.counter("conclave_slow_watchers_total", "Total number of times a watch fell behind and had to catch up from history",
               number(counters.watchers_lagged));
  page.counter("conclave_turns_total", "Total number of notifications sent to waiters for locks and other queues",
               number(counters.turns_fired));
  page.counter("conclave_leases_expired_total", "Total number of leases that expired", number(counters.leases_expired));
}

void add_transport(MetricsPage& page, const transport::Counters& counters) {
  page.gauge("conclave_client_connections", "Number of open client connections", number(counters.client_connections));
  page.gauge("conclave_peer_connections", "Number of open inbound peer connections", number(counters.peer_connections));
  page.counter("conclave_connections_accepted_total", "Total number of accepted client and peer connections",
               number(counters.accepted));
  page.counter("conclave_frames_received_total", "Total number of frames received from clients and peers",
               number(counters.frames_in));
  page.counter("conclave_frames_sent_total", "Total number of frames sent to clients and peers", number(counters.frames_out));
  page.counter("conclave_received_bytes_total", "Total bytes received from clients and peers", number(counters.bytes_in));
  page.counter("conclave_sent_bytes_total", "Total bytes sent to clients and peers", number(counters.bytes_out));
  page.counter("conclave_peer_frames_dropped_total", "Total number of frames to peers dropped because the send queue was full",
               number(counters.peer_frames_dropped));
  page.counter("conclave_peer_links_opened_total", "Total number of outbound peer connections opened",
               number(counters.peer_links_opened));
  page.counter("conclave_certificate_failures_total", "Total number of failed reloads of the client and peer certificates",
               number(counters.certificates_failed));
  for (std::size_t why = 0; why < transport::refusal_count; ++why) {
    page.counter("conclave_refused_total", "Total number of rejected connections and frames, by reason",
                 number(counters.refused[why]),
                 {{"reason", std::string(transport::name_of(static_cast<transport::Refusal>(why)))}});
  }
}

void add_certificates(MetricsPage& page, const std::vector<transport::CertificateExpiry>& certificates) {
  for (const transport::CertificateExpiry& one : certificates) {
    page.gauge("conclave_certificate_expiry_timestamp_seconds", "Time at which a certificate in use expires, in Unix seconds",
               static_cast<double>(one.not_after_unix_seconds),
               {{"port", one.port}, {"kind", one.kind}, {"subject", one.subject}, {"serial", one.serial}});
  }
}

http::MetricsPage metrics_page(const Sources& sources) {
  MetricsPage page;
  const engine::StatusReply status = sources.engine.status();
  const engine::Counters& counters = sources.engine.counters();
  add_raft(page, sources.engine.core().status(), counters);
  add_membership(page, sources.engine.core().membership());
  add_requests(page, sources.meter, counters);
  add_loop(page, sources.meter, counters);
  add_state(page, status, sources.engine);
  add_watches(page, status, counters);
  add_certificates(page, sources.certificates());  // first, so that a reload that fails is counted on this page
  add_transport(page, sources.transport);
  add_etcd_metrics(page, sources, status);
  if (const http::Counters* const http = sources.http()) page.server("conclave", *http);
  if (const grpc::Counters* const counted = sources.grpc()) grpc::add_metrics(page, *counted);
  return page;
}

/// The numbers are copied here; the text is made, and the process looked at, where nobody waits.
void give_metrics(const Sources& sources, http::LatencyHistogram& held_up, const http::ExchangePtr& exchange) {
  const auto began = std::chrono::steady_clock::now();
  auto page = std::make_shared<http::MetricsPage>(metrics_page(sources));
  page->histogram("conclave_scrape_seconds", "Time for which earlier scrapes blocked the main loop", held_up);
  sources.aside([page, exchange] {
    page->process();
    exchange->reply(page->reply());
  });
  held_up.observe(std::chrono::steady_clock::now() - began);
}

}  // namespace

void add_metrics(http::Router& router, const Sources& sources) {
  router.add("GET", "/metrics", [sources, held_up = std::make_shared<http::LatencyHistogram>()](const http::ExchangePtr& exchange) {
    give_metrics(sources, *held_up, exchange);
  });
}

void add_pages_without_engine(http::Router& router, const std::string& reason) {
  add_health_without_engine(router, reason);
  router.add("GET", "/metrics", [](const http::ExchangePtr& exchange) {
    MetricsPage page;
    add_has_leader(page, false);
    page.process();
    exchange->reply(page.reply());
  });
}

}  // namespace conclave::monitoring
