#include "conclave/restore/survivor.hpp"

#include <algorithm>
#include <memory>
#include <sstream>
#include <utility>

#include "conclave/base/address.hpp"
#include "conclave/client.hpp"
#include "conclave/codec/batch_codec.hpp"
#include "conclave/engine/ancestry.hpp"
#include "conclave/net/lookups.hpp"
#include "conclave/operator_call.hpp"
#include "conclave/peering/oldest_peer.hpp"
#include "conclave/restore/sources.hpp"
#include "conclave/restore/stored_copies.hpp"
#include "conclave/storage/check.hpp"

namespace conclave::restore {
namespace {

/// A restore keeps no history.
Result<void> rows_of(const mvcc::Machine& machine, const codec::SnapshotReader::OnRow& on_row) {
  Result<void> taken;
  for (const mvcc::Table table : mvcc::tables) {
    if (table == mvcc::Table::history) continue;
    machine.for_each_row(table, [&](const mvcc::Row& row) {
      if (!taken) return;
      const auto bytes = codec::encode_row(row);
      taken = on_row(bytes.table, bytes.key, bytes.value);
    });
  }
  return taken;
}

/// Whether a failed request shows that nothing is there. A refusal, a TLS failure, and a closed or silent connection all
/// come from something.
bool shows_absence(const Error& why) { return why.code == Errc::not_sent; }

/// Errors: not_sent if the name has no address, and timeout if the name servers are silent. A client reports both as not_sent.
Result<net::Lookups::Endpoints> look_up(const Address& address, std::chrono::milliseconds timeout) {
  Result<net::Lookups::Endpoints> found =
      fail(Errc::timeout, "cannot resolve " + address.host + ": no answer from the name servers");
  asio::io_context io;
  net::Lookups lookups(io);
  lookups.find(address.host, address.port, [&](Result<net::Lookups::Endpoints> result) {
    found = std::move(result);
    io.stop();
  });
  io.run_for(timeout);
  return found;
}

/// The kernel accepts for a member that is paused or overloaded, too.
Result<void> try_connect(const asio::ip::tcp::endpoint& endpoint, std::chrono::milliseconds timeout) {
  Result<void> accepted = fail(Errc::not_sent, "the connection timed out");
  asio::io_context io;
  asio::ip::tcp::socket socket(io);
  socket.async_connect(
      endpoint, [&](const asio::error_code& error) { accepted = error ? fail(Errc::not_sent, error.message()) : Result<void>(); });
  io.run_for(timeout);
  return accepted;
}

/// A client whose requests fail with the connection's own error. It has no user: a login that waits for a leader would end as
/// not_sent, and a running member would count as absent.
Result<Client> open_probe(const std::string& address, const std::optional<TlsOptions>& tls, std::chrono::milliseconds timeout) {
  return Client::open({.endpoints = {address},
                       .tls = tls,
                       .request_timeout = timeout,
                       .connect_timeout = timeout,
                       .name = "conclave-restore",
                       .exactly_once = false,
                       .follow_leader = false,
                       .fail_fast = true});
}

struct StatusProbe {
  Result<Response<Status>> state;
};

/// Fails only if the address or the TLS files are unusable, which says nothing about the member.
Result<StatusProbe> probe_status(const std::string& text, std::optional<TlsOptions> tls, std::chrono::milliseconds timeout) {
  const auto address = parse_address(text);
  if (!address) return fail(address.error());
  const auto endpoints = look_up(*address, timeout);
  Result<Response<Status>> state = endpoints ? fail(Errc::not_sent, text + " has no address") : fail(endpoints.error());
  if (tls && tls->server_name.empty()) tls->server_name = address->host;
  for (const auto& endpoint : endpoints.value_or(net::Lookups::Endpoints())) {
    if (const auto accepted = try_connect(endpoint, timeout); !accepted) {
      state = fail(accepted.error());
      continue;
    }
    auto link = open_probe((std::ostringstream() << endpoint).str(), tls, timeout);
    if (!link) return fail(link.error());
    state = link->status();
    if (!state && shows_absence(state.error())) state = fail(Errc::timeout, text + " accepts connections, but does not reply");
    break;
  }
  return StatusProbe{std::move(state)};
}

Result<peering::PeerAnswer> ask_member(const raft::Member& member, const std::optional<TlsOptions>& tls,
                                       std::chrono::milliseconds timeout) {
  const auto unresponsive = [&](std::string why) {
    return peering::no_answer(member.name, std::move(why), peering::ProbeFailure::Kind::unresponsive);
  };
  // A member that let the system choose its port has recorded port 0.
  if (parse_address(member.client_address)) {
    const auto probe = probe_status(member.client_address, tls, timeout);
    if (!probe) return fail(probe.error());
    const auto& state = probe->state;
    if (state && peering::is_release_too_old(state->version)) return peering::answer_of_old_peer(member.name);
    // Only a member that waits to start refuses a client that expects no timeline with no_leader.
    if (state || state.error().code == Errc::no_leader) {
      const auto described = call_member(member.client_address, tls, {}, timeout);
      if (described && described->report) return peering::PeerAnswer{member.name, peering::PeerResponse{*described->report}};
      return unresponsive("runs at " + member.client_address + ", but did not describe itself" +
                          (described ? "" : ": " + described.error().context));
    }
    if (!shows_absence(state.error()))
      return unresponsive("could not be queried at " + member.client_address + ": " + state.error().context);
  }
  // The client address may be unknown, outdated or filtered. The peer port answers no client, but a running member turns one away,
  // with or without TLS.
  const auto probe = probe_status(member.peer_address, std::nullopt, timeout);
  if (!probe) return fail(probe.error());
  const auto& state = probe->state;
  const std::string client = member.client_address.empty() ? "" : member.client_address + " or ";
  if (!state && shows_absence(state.error()))
    return peering::no_answer(member.name, "does not respond at " + client + member.peer_address);
  if (!state && state.error().code == Errc::timeout) return unresponsive("could not be queried: " + state.error().context);
  return unresponsive("could not be queried: a process responds at its peer address " + member.peer_address + ", but " +
                      (client.empty() ? "its client address is not known" : "not at " + member.client_address));
}

}  // namespace

RestoredState state_of_machine(std::unique_ptr<mvcc::Machine> machine, ClusterId cluster) {
  const mvcc::MetaRow meta = machine->meta();
  return {meta, cluster,
          [kept = std::shared_ptr<const mvcc::Machine>(std::move(machine))](const codec::SnapshotReader::OnRow& on_row) {
            return rows_of(*kept, on_row);
          }};
}

Result<Survivor> open_survivor(const std::filesystem::path& directory, LogSink& log, const std::filesystem::path& scratch) {
  const codec::BatchCodec batches;
  auto member = storage::read_stopped_member(directory, batches, log, scratch);
  if (!member) return fail(member.error());
  if (member->fresh)
    return fail(Errc::invalid_argument, directory.string() + " has no data to restore: its member never received any state");
  Survivor survivor;
  survivor.name = member->owner.name;
  survivor.token = member->owner.cluster_token;
  survivor.incarnation = member->incarnation;
  survivor.membership = std::move(member->membership);
  survivor.state = state_of_machine(std::move(member->machine), member->owner.cluster);
  survivor.state.timeline = survivor.membership.timeline.id;
  survivor.state.settings = survivor.membership.settings;
  survivor.state.millis = member->last_write_millis;
  return survivor;
}

StateCopy copy_of(const Survivor& survivor) {
  const History history = engine::history_of(survivor.state.cluster, survivor.membership.timeline);
  return with_position_of(survivor.state, {.holder = survivor.name, .history = history});
}

PeerReport report_of(const Survivor& survivor) {
  return {.state = MemberState::closed,
          .voters = peering::report_to({}, survivor.membership, false, false).voters,
          .copies = {copy_of(survivor)}};
}

Result<std::vector<peering::PeerAnswer>> ask_members(const Survivor& survivor, const std::optional<TlsOptions>& tls,
                                                     std::chrono::milliseconds timeout) {
  std::vector<peering::PeerAnswer> answers;
  for (const raft::Member& member : survivor.membership.members) {
    if (member.name == survivor.name) continue;
    auto answer = ask_member(member, tls, timeout);
    if (!answer) return fail(answer.error());
    answers.push_back(std::move(*answer));
  }
  return answers;
}

}  // namespace conclave::restore
