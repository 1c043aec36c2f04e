#include <algorithm>
#include <array>

#include "election_observer.hpp"
#include "etcd/cluster.pb.h"
#include "etcd/election.pb.h"
#include "etcd/lease.pb.h"
#include "keep_alive.hpp"
#include "snapshot_task.hpp"
#include "stream_task.hpp"
#include "watch_stream.hpp"

namespace conclave::gateway {
namespace {

template <class Request>
std::unique_ptr<google::protobuf::Message> make_request() {
  return std::make_unique<Request>();
}

template <class Task>
std::shared_ptr<StreamTask> open_task(const CallContext& context, const StreamOpening& opening, MessageSink& out) {
  return std::make_shared<Task>(context, opening, out);
}

}  // namespace

std::span<const StreamMethod> stream_methods() {
  static const auto all = std::to_array<StreamMethod>({
      {"/etcdserverpb.Watch/Watch", "/watch", true, make_request<etcdserverpb::WatchRequest>, open_task<WatchStream>},
      {"/etcdserverpb.Lease/LeaseKeepAlive", "/lease/keepalive", true, make_request<etcdserverpb::LeaseKeepAliveRequest>,
       open_task<KeepAliveStream>},
      {"/v3electionpb.Election/Observe", "/election/observe", false, make_request<v3electionpb::LeaderRequest>,
       open_task<ElectionObserver>},
      {"/etcdserverpb.Maintenance/Snapshot", "/maintenance/snapshot", false, make_request<etcdserverpb::SnapshotRequest>,
       open_task<SnapshotTask>},
  });
  return all;
}

const StreamMethod* stream_method_at(std::string_view path) {
  const auto found = std::ranges::find(stream_methods(), path, &StreamMethod::path);
  return found == stream_methods().end() ? nullptr : &*found;
}

}  // namespace conclave::gateway
