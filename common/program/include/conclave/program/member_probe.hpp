#pragma once

#include <chrono>
#include <stop_token>
#include <string>
#include <vector>

#include "conclave/base/member_downtime.hpp"
#include "conclave/client.hpp"

/// Finds out which members are up. These calls block, so they must not run on a client's thread.
namespace conclave::program {

/// A client that talks only to `endpoint`, with the TLS settings and the user of `options`.
[[nodiscard]] Result<Client> open_one_endpoint(ClientOptions options, const std::string& endpoint, bool fail_fast);

/// The members as of now, and not as a member that lags remembers them. Needs a quorum.
[[nodiscard]] Result<MemberList> current_members(Client& client, const CallOptions& call);

struct ProbedMember : MemberHealth {
  std::string endpoint{};
  std::uint64_t machine_version = 0;  ///< zero: unknown
};
/// Makes a linearizable read at each member, which succeeds only if that member has caught up with a leader that has a quorum. Any
/// user may. Members that are down hold up the call for one `timeout` in all. The result has the order of `members`.
[[nodiscard]] std::vector<ProbedMember> probe_members(const ClientOptions& options, const std::vector<Member>& members,
                                                      std::chrono::milliseconds timeout, const std::stop_token& stop = {});
/// The same for may_stop(), where a member also counts as down unless it stores a log entry that is appended after the question. A
/// member whose disk is full or hangs still serves reads. The entry is an empty transaction, which changes no revision.
[[nodiscard]] std::vector<ProbedMember> probe_for_downtime(const ClientOptions& options, const std::vector<Member>& members,
                                                           std::chrono::milliseconds timeout, const std::stop_token& stop = {});

}  // namespace conclave::program
