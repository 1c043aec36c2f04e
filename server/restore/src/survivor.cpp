#include "conclave/restore/survivor.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "conclave/client.hpp"
#include "conclave/codec/batch_codec.hpp"
#include "conclave/restore/sources.hpp"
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

/// Whether a failed request shows that nothing is there. A refusal, a TLS failure or a closed connection all come from something.
bool shows_absence(const Error& why) {
  return why.code == Errc::not_sent && why.context.find("no answer from the name servers") == std::string::npos;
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

Result<Response<Status>> state_at(Client& link, std::chrono::milliseconds timeout) {
  // A link waits only briefly for a name server, but the lookup goes on and the next request shares it.
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  for (;;) {
    auto state = link.status();
    const bool is_resolving = !state && state.error().code == Errc::not_sent && !shows_absence(state.error());
    if (!is_resolving || std::chrono::steady_clock::now() >= deadline) return state;
  }
}

void judge_answer(const Status& state, ClusterId cluster, const std::string& address, OtherMember& other) {
  other.presence = state.cluster == cluster && !state.index.is_zero() ? Presence::running : Presence::gone;
  if (other.presence == Presence::running) other.index = state.index;
  other.detail = state.cluster != cluster ? "is gone: another cluster responds at " + address
                 : state.index.is_zero()  ? "has no data; it responds at " + address
                                          : "is running at " + address;
}

Result<void> ask_member(const raft::Member& member, ClusterId cluster, const std::optional<TlsOptions>& tls,
                        std::chrono::milliseconds timeout, OtherMember& other) {
  // A member that let the system choose its port has recorded port 0.
  if (!member.client_address.empty() && !member.client_address.ends_with(":0")) {
    auto link = open_probe(member.client_address, tls, timeout);
    if (!link) return fail(link.error());
    const auto state = state_at(*link, timeout);
    if (state) return judge_answer(*state, cluster, member.client_address, other), Result<void>();
    // Only a member that waits with an empty directory refuses a client that expects no timeline in this way.
    if (state.error().code == Errc::no_leader) {
      other.presence = Presence::gone;
      other.detail = "has no data; it is waiting to start at " + member.client_address;
      return {};
    }
    other.detail = "could not be queried at " + member.client_address + ": " + state.error().context;
    if (!shows_absence(state.error())) return {};
  }
  // The client address may be unknown, outdated or filtered. The peer port answers no client, but a running member turns one away,
  // with or without TLS.
  auto link = open_probe(member.peer_address, std::nullopt, timeout);
  if (!link) return fail(link.error());
  const auto state = state_at(*link, timeout);
  const std::string client = member.client_address.empty() ? "" : member.client_address + " or ";
  if (!state && shows_absence(state.error())) {
    other.presence = Presence::gone;
    other.detail = "does not respond at " + client + member.peer_address;
  } else if (!state && state.error().code == Errc::not_sent) {
    other.detail = "could not be queried: " + state.error().context;
  } else {
    other.detail = "could not be queried: a process responds at its peer address " + member.peer_address + ", but " +
                   (client.empty() ? "its client address is not known" : "not at " + member.client_address);
  }
  return {};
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
  survivor.last = {member->machine->meta().applied_term, member->machine->applied()};
  survivor.membership = std::move(member->membership);
  survivor.state = state_of_machine(std::move(member->machine), member->owner.cluster);
  survivor.state.timeline = survivor.membership.timeline.id;
  survivor.state.settings = survivor.membership.settings;
  survivor.state.millis = member->last_write_millis;
  return survivor;
}

Result<std::vector<OtherMember>> ask_members(const Survivor& survivor, const std::optional<TlsOptions>& tls,
                                             std::chrono::milliseconds timeout) {
  std::vector<OtherMember> others;
  for (const raft::Member& member : survivor.membership.members) {
    if (member.name == survivor.name) continue;
    OtherMember other{member.name, std::ranges::count(survivor.membership.learners, member.id) == 0};
    if (auto asked = ask_member(member, survivor.state.cluster, tls, timeout, other); !asked) return fail(asked.error());
    others.push_back(std::move(other));
  }
  return others;
}

Result<void> check_last_resort(const Survivor& survivor, const std::vector<OtherMember>& others) {
  const int own_vote =
      std::ranges::any_of(survivor.membership.members,
                          [&](const raft::Member& member) {
                            return member.name == survivor.name && std::ranges::count(survivor.membership.learners, member.id) == 0;
                          })
          ? 1
          : 0;
  const auto voters_that_are = [&](Presence presence) {
    return std::ranges::count_if(others, [&](const OtherMember& other) { return other.votes && other.presence == presence; });
  };
  const auto voters = own_vote + std::ranges::count(others, true, &OtherMember::votes);
  const auto running = own_vote + voters_that_are(Presence::running);
  if (running > voters / 2)
    return fail(Errc::permission_denied, "no restore is needed: " + survivor.name +
                                             " and the running members form a quorum; start it again, and replace the lost members "
                                             "with 'conclavectl member replace'");
  if (running + voters_that_are(Presence::unknown) > voters / 2) {
    std::string names;
    for (const OtherMember& other : others)
      if (other.votes && other.presence == Presence::unknown) names += (names.empty() ? "" : ", ") + other.name;
    return fail(Errc::permission_denied, "the cluster may still have a quorum, because " + names + " could not be queried: start " +
                                             survivor.name + " again; or pass --cacert, --cert and --key if clients need TLS; or " +
                                             "stop the process at that address if it has lost its data");
  }
  for (const OtherMember& other : others)
    if (other.index && *other.index > survivor.last.index)
      return fail(Errc::permission_denied, other.name + " has a longer log: stop it and restore from its data directory");
  return {};
}

}  // namespace conclave::restore
