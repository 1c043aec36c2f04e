#include "conclave/program/member_probe.hpp"

#include <future>
#include <optional>
#include <utility>

namespace conclave::program {
namespace {

/// A linearizable read that needs no permission.
Read probe_read() { return Read{Read::LeaseList{LeaseId(), 1}}; }

struct Probe {
  ProbedMember result;
  std::optional<Client> client{};
  std::future<Result<Reply>> read{};
  std::future<Result<Reply>> status{};
};

Probe start_probe(const ClientOptions& options, const Member& member, std::chrono::milliseconds timeout,
                  const std::stop_token& stop) {
  Probe probe{{{member.name, member.voter}, member.client_address}};
  if (member.client_address.empty()) {
    probe.result.problem = "it was added but has not started";
    return probe;
  }
  auto client = open_one_endpoint(options, member.client_address, true);
  if (!client) {
    probe.result.problem = client.error().message();
    return probe;
  }
  probe.read = client->submit(probe_read(), timeout, stop);
  probe.status = client->submit(Ask{Ask::Status{}}, timeout, stop);
  probe.client.emplace(std::move(*client));
  return probe;
}

ProbedMember finish_probe(Probe& probe, const Member& member) {
  if (!probe.client) return probe.result;
  const auto read = probe.read.get();
  const auto status = response_as<Status>(probe.status.get());
  if (status) probe.result.alarms = status->alarms;
  if (status) probe.result.machine_version = status->machine_version;
  if (!read || !status)
    probe.result.problem = (read ? status.error() : read.error()).message();
  else if (status->member != member.id)
    probe.result.problem = "another member, " + status->name + ", responds at this address";
  return probe.result;
}

}  // namespace

Result<Client> open_one_endpoint(ClientOptions options, const std::string& endpoint, bool fail_fast) {
  options.endpoints = {endpoint};
  options.follow_leader = false;
  options.zone.clear();
  options.exactly_once = false;
  options.fail_fast = fail_fast;
  return Client::open(std::move(options));
}

Result<MemberList> current_members(Client& client, const CallOptions& call) {
  if (const auto read = client.submit(probe_read(), call.timeout, call.stop).get(); !read) return fail(read.error());
  auto list = client.members(call);
  if (!list) return fail(list.error());
  return MemberList(std::move(*list));
}

std::vector<ProbedMember> probe_members(const ClientOptions& options, const std::vector<Member>& members,
                                        std::chrono::milliseconds timeout, const std::stop_token& stop) {
  std::vector<Probe> probes;
  for (const Member& member : members) probes.push_back(start_probe(options, member, timeout, stop));
  std::vector<ProbedMember> results;
  for (std::size_t i = 0; i < members.size(); ++i) results.push_back(finish_probe(probes[i], members[i]));
  return results;
}

MemberHealth health_for_downtime(const ProbedMember& probed) {
  MemberHealth health = probed;
  for (const std::string& alarm : probed.alarms)
    if (health.problem.empty() && (alarm == "disk-full" || alarm == "disk-stalled")) health.problem = "it has the alarm " + alarm;
  return health;
}

}  // namespace conclave::program
