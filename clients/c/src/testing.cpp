#include "conclave/c/testing.h"

#include "arguments.hpp"
#include "conclave/testing/cluster.hpp"
#include "errors.hpp"

struct conclave_test_cluster {
  conclave::testing::Cluster cluster;
  std::string endpoints{};
};

namespace conclave::c {
namespace {

/// `act(cluster)` returns a Result. If that has a member's number, `member` gets it.
template <class Act>
conclave_code on_cluster(conclave_test_cluster* handle, std::size_t* member, conclave_error* error, Act act) {
  return guarded(error, [&] {
    if (handle == nullptr) return report(error, Error{Errc::invalid_argument, "the handle is NULL"});
    const auto outcome = act(handle->cluster);
    if (!outcome) return report(error, outcome.error());
    if constexpr (std::is_same_v<decltype(outcome), const Result<std::size_t>>)
      if (member != nullptr) *member = *outcome;
    return report_success(error);
  });
}

}  // namespace
}  // namespace conclave::c

using namespace conclave::c;

extern "C" {

conclave_code conclave_test_cluster_start(size_t members, const char* program, conclave_test_cluster** cluster,
                                          conclave_error* error) {
  return guarded(error, [&] {
    if (cluster == nullptr) return report(error, conclave::Error{conclave::Errc::invalid_argument, "the out parameter is NULL"});
    auto started = conclave::testing::Cluster::start({members, Arguments::text(program)});
    if (!started) return report(error, started.error());
    auto made = std::make_unique<conclave_test_cluster>(conclave_test_cluster{std::move(*started)});
    for (const std::string& endpoint : made->cluster.endpoints())
      made->endpoints += (made->endpoints.empty() ? "" : ",") + endpoint;
    *cluster = made.release();
    return report_success(error);
  });
}
void conclave_test_cluster_free(conclave_test_cluster* cluster) { delete cluster; }
const char* conclave_test_cluster_endpoints(const conclave_test_cluster* cluster) {
  return cluster == nullptr ? "" : cluster->endpoints.c_str();
}
conclave_code conclave_test_cluster_leader(conclave_test_cluster* cluster, size_t* member, conclave_error* error) {
  return on_cluster(cluster, member, error, [](auto& members) { return members.leader(); });
}
conclave_code conclave_test_cluster_kill_leader(conclave_test_cluster* cluster, size_t* member, conclave_error* error) {
  return on_cluster(cluster, member, error, [](auto& members) { return members.kill_leader(); });
}
conclave_code conclave_test_cluster_pause(conclave_test_cluster* cluster, size_t member, conclave_error* error) {
  return on_cluster(cluster, nullptr, error, [member](auto& members) { return members.pause(member); });
}
conclave_code conclave_test_cluster_resume(conclave_test_cluster* cluster, size_t member, conclave_error* error) {
  return on_cluster(cluster, nullptr, error, [member](auto& members) { return members.resume(member); });
}
conclave_code conclave_test_cluster_kill(conclave_test_cluster* cluster, size_t member, conclave_error* error) {
  return on_cluster(cluster, nullptr, error, [member](auto& members) { return members.kill(member); });
}
conclave_code conclave_test_cluster_restart(conclave_test_cluster* cluster, size_t member, conclave_error* error) {
  return on_cluster(cluster, nullptr, error, [member](auto& members) { return members.restart(member); });
}
conclave_code conclave_test_cluster_expire_lease(conclave_test_cluster* cluster, conclave_lease_id lease, conclave_error* error) {
  return on_cluster(cluster, nullptr, error, [lease](auto& members) { return members.expire_lease(conclave::LeaseId(lease)); });
}

}  // extern "C"
