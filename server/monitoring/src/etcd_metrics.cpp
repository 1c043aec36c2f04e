#include "etcd_metrics.hpp"

#include <algorithm>
#include <array>
#include <string>

#include "conclave/base/format.hpp"

namespace conclave::monitoring {
namespace {

double as_sample(std::uint64_t value) { return static_cast<double>(value); }

/// As `etcdctl member list` prints it.
std::string etcd_id(MemberId member) { return formatted("{:x}", member.value()); }

/// Writes that the cluster did not commit, or not in time. As in etcd, one that was committed and then refused is no failure.
std::uint64_t failed_proposals(const Sources& sources) {
  // Errc::overloaded would also count users who exceed their rate.
  std::uint64_t failed = sources.engine.counters().refused_overload;
  for (const RequestKind kind : {RequestKind::write, RequestKind::renewal}) {
    for (const Errc code : {Errc::not_leader, Errc::no_leader, Errc::dropped, Errc::timeout, Errc::unknown_outcome})
      failed += sources.meter.answered(kind, static_cast<std::size_t>(code));
  }
  return failed;
}

void add_etcd_server(http::MetricsPage& page, const Sources& sources, const engine::StatusReply& status) {
  const auto role = static_cast<raft::Role>(status.role);
  page.gauge("etcd_server_id", "Always 1; the label is this member's id", 1, {{"server_id", etcd_id(status.member)}});
  page.gauge("etcd_server_is_leader", "1 if this member is the leader, else 0", role == raft::Role::leader ? 1 : 0);
  page.gauge("etcd_server_is_learner", "1 if this member does not vote, else 0", role == raft::Role::learner ? 1 : 0);
  page.counter("etcd_server_leader_changes_seen_total", "Total number of leader changes seen by this member",
               as_sample(sources.engine.counters().leader_changes));
  // Despite their names, etcd has these two as gauges.
  page.gauge("etcd_server_proposals_committed_total", "Index of the last log entry known to be committed",
             as_sample(status.committed.value()));
  page.gauge("etcd_server_proposals_applied_total", "Index of the last log entry applied to the store",
             as_sample(status.applied.value()));
  page.gauge("etcd_server_proposals_pending", "Number of entries in this member's log that are not known to be committed",
             as_sample(status.index.value() - std::min(status.committed, status.index).value()));
  page.counter("etcd_server_proposals_failed_total",
               "Total number of writes that failed for lack of a leader, a quorum or capacity",
               as_sample(failed_proposals(sources)));
}

/// etcd's alerts compare the size with the quota, so the size is what the quota counts and not that of the files. Nothing needs
/// defragmenting, so all of it is in use.
void add_etcd_storage(http::MetricsPage& page, const Sources& sources, const engine::StatusReply& status) {
  page.gauge("etcd_server_quota_backend_bytes", "Size of current keys and values above which writes are rejected",
             as_sample(status.quota_bytes));
  for (const char* const name : {"etcd_mvcc_db_total_size_in_bytes", "etcd_mvcc_db_total_size_in_use_in_bytes",
                                 "etcd_debugging_mvcc_db_total_size_in_bytes"})
    page.gauge(name, "Size of current keys and values, as counted against the quota", as_sample(status.data_bytes));
  page.histogram("etcd_disk_wal_fsync_duration_seconds", "Latency of one write and flush of the log file",
                 sources.meter.wal_fsync().view());
  page.histogram("etcd_disk_backend_commit_duration_seconds", "Latency of flushing a checkpoint of the state",
                 sources.meter.checkpoint().view());
}

void add_etcd_peers(http::MetricsPage& page, const transport::Counters& counters) {
  for (const auto& [member, peer] : counters.peers) {
    const std::string id = etcd_id(member);
    const http::Labels to = {{"To", id}};
    page.counter("etcd_network_peer_received_bytes_total", "Total bytes received from the peer", as_sample(peer.bytes_in),
                 {{"From", id}});
    page.counter("etcd_network_peer_sent_bytes_total", "Total bytes sent to the peer", as_sample(peer.bytes_out), to);
    page.counter("etcd_network_peer_sent_failures_total", "Total number of messages that could not be sent to the peer",
                 as_sample(peer.send_failures), to);
    page.histogram("etcd_network_peer_round_trip_time_seconds", "Round-trip time of pings to the peer",
                   http::HistogramView{transport::round_trip_bounds, peer.round_trips, peer.round_trips_sum}, to);
  }
}

void add_etcd_clients(http::MetricsPage& page, const grpc::Counters& methods) {
  std::uint64_t received = 0;
  std::uint64_t sent = 0;
  for (const grpc::MethodCounters& method : methods) {
    received += method.bytes_in;
    sent += method.bytes_out;
  }
  page.counter("etcd_network_client_grpc_received_bytes_total", "Total bytes of gRPC messages received", as_sample(received));
  page.counter("etcd_network_client_grpc_sent_bytes_total", "Total bytes of gRPC messages sent", as_sample(sent));
}

}  // namespace

void add_etcd_metrics(http::MetricsPage& page, const Sources& sources, const engine::StatusReply& status) {
  add_etcd_server(page, sources, status);
  add_etcd_storage(page, sources, status);
  add_etcd_peers(page, sources.transport);
  if (const grpc::Counters* const methods = sources.grpc()) add_etcd_clients(page, *methods);
}

}  // namespace conclave::monitoring
