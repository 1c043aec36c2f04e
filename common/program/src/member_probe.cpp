#include "conclave/program/member_probe.hpp"

#include <future>
#include <optional>
#include <thread>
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
  Index last{};  // of its log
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
  if (status) probe.last = status->index;
  if (status) probe.result.machine_version = status->machine_version;
  if (!read || !status)
    probe.result.problem = (read ? status.error() : read.error()).message();
  else if (status->member != member.id)
    probe.result.problem = "another member, " + status->name + ", responds at this address";
  return probe.result;
}

bool stores_entry_after(Client& client, Index asked_at, std::chrono::steady_clock::time_point until, const CallOptions& call) {
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds(20))) {
    const auto status = client.status(call);
    if (status && std::min(status->durable, status->committed) > asked_at) return true;
    if (!status || std::chrono::steady_clock::now() >= until) return false;
  }
}

}  // namespace

Result<Client> open_one_endpoint(ClientOptions options, const std::string& endpoint, bool fail_fast) {
  options.endpoints = {endpoint};
  options.endpoints_file.clear();
  options.follow_leader = false;
  options.zone.clear();
  options.exactly_once = false;
  options.fail_fast = fail_fast;
  // There is no second attempt, so the first may take as long as a member waits for a handshake.
  if (fail_fast) options.connect_timeout = std::min(options.request_timeout, std::chrono::milliseconds(15'000));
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

std::vector<ProbedMember> probe_for_downtime(const ClientOptions& options, const std::vector<Member>& members,
                                             std::chrono::milliseconds timeout, const std::stop_token& stop) {
  std::vector<Probe> probes;
  for (const Member& member : members) probes.push_back(start_probe(options, member, timeout, stop));
  std::vector<Probe*> serving;
  Index asked_at;
  for (std::size_t i = 0; i < members.size(); ++i) {
    if (!finish_probe(probes[i], members[i]).problem.empty()) continue;
    asked_at = std::max(asked_at, probes[i].last);
    const Alarm* const alarm = alarm_that(Alarm::stores_nothing, probes[i].result.alarms);
    if (alarm != nullptr) probes[i].result.problem = "it has the alarm " + std::string(alarm->name);
    if (alarm == nullptr) serving.push_back(&probes[i]);
  }
  const auto until = std::chrono::steady_clock::now() + timeout;
  // If this write fails, any other entry serves as well.
  if (!serving.empty()) static_cast<void>(serving.front()->client->submit(Write{Txn()}, timeout, stop).get());
  for (Probe* probe : serving) {
    if (!stores_entry_after(*probe->client, asked_at, until, {.timeout = timeout, .stop = stop}))
      probe->result.problem = "it did not store a new log entry; check its disk";
  }
  std::vector<ProbedMember> results;
  for (const Probe& probe : probes) results.push_back(probe.result);
  return results;
}

}  // namespace conclave::program
