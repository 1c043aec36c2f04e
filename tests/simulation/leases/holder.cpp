#include "leases/holder.hpp"

#include <algorithm>

namespace conclave::sim {

LeaseHolder::LeaseHolder(EngineWorld& shared, SimClient& client)
    : shared_(shared), client_(client), prng_(shared.world.stream(5000 + client.endpoint())) {
  client.on_lease = [this](const client::LeaseTold& told) {
    if (told.health != client::LeaseHealth::lost || held_.erase(told.lease) == 0) return;
    require(may_lose, [&] {
      return "client " + std::to_string(client_.endpoint()) + " renews lease " + to_string(told.lease) + ", and loses it";
    });
  };
}

void LeaseHolder::work() {
  if (!stopped_ && !granting_ && !holds_all()) grant();
  if (writes && (!stopped_ || written_ == 0)) {
    client_.submit(Write{PutOp{"small", "x"}, {}}, seconds(5), [this, sent = client_.now()](const Result<Reply>& outcome) {
      slowest_write = std::max(slowest_write, outcome ? client_.now() - sent : Duration(seconds(5)));
      written_ += outcome ? 1U : 0U;
    });
  }
  shared_.world.after(prng_.between(milliseconds(20), milliseconds(400)), "holder", [this] { work(); });
}

void LeaseHolder::grant() {
  granting_ = true;
  const milliseconds ttl = ttl_min + milliseconds(prng_.below(3000));
  client_.submit(Write{Write::LeaseGrant{LeaseId(), ttl, "sim", ""}, {}}, seconds(1),
                 [this, sent = client_.now()](const Result<Reply>& outcome) {
                   granting_ = false;
                   if (!outcome) return;
                   const auto& granted = std::get<LeaseGranted>(outcome->body);
                   held_.insert(granted.id);
                   client_.keep_alive(granted.id, granted.ttl, sent);
                 });
}

void LeaseHolder::flood_until(Instant end) {
  for (int caller = 0; caller < 400; ++caller) write_large(end);
}

void LeaseHolder::write_large(Instant end) {
  if (shared_.world.now() >= end) return;
  client_.submit(Write{PutOp{"large", std::string(1024, 'x')}, {}}, seconds(10), [this, end](const Result<Reply>&) {
    shared_.world.after(milliseconds(1), "flood", [this, end] { write_large(end); });
  });
}

void LeaseHolder::scan_until(Instant end) {
  if (shared_.world.now() >= end) return;
  Txn txn;
  txn.compares.push_back({Keys::range("a", "z"), Compare::Target::version, Compare::Relation::greater, 0, {}});
  txn.success.emplace_back(PutOp{"small", "x"});
  client_.submit(Write{std::move(txn), {}}, seconds(60), [this, end](const Result<Reply>&) {
    shared_.world.after(milliseconds(1), "scan", [this, end] { scan_until(end); });
  });
}

void LeaseHolder::abandon_lease(milliseconds ttl) {
  client_.submit(Write{Write::LeaseGrant{LeaseId(), ttl, "sim", ""}, {}}, seconds(30), [this](const Result<Reply>& outcome) {
    if (outcome) abandoned = std::get<LeaseGranted>(outcome->body).id;
  });
}

void LeaseHolder::check_trust(const engine::Engine& leader) const {
  const milliseconds ahead(static_cast<std::int64_t>(leader.core().stamp().value()) - to_millis(leader.machine().stamp()));
  for (const LeaseId id : held_) {
    const Duration trusted = client_.core().lease_deadline(id).value_or(Instant()) - client_.now();
    const auto lease = leader.machine().lease(id, false);
    require(trusted <= Duration() || (lease && trusted <= lease->remaining - ahead), [&] {
      return "client " + std::to_string(client_.endpoint()) + " trusts lease " + to_string(id) +
             " for longer than the leader's clock allows: for " + std::to_string(trusted / milliseconds(1)) + " ms, where " +
             (lease ? std::to_string((lease->remaining - ahead).count()) : "0") + " ms are left";
    });
  }
}

void LeaseHolder::lease_ended(LeaseId lease) const {
  const auto health = client_.core().lease_health(lease, client_.now());
  require(!health || *health == client::LeaseHealth::lost,
          [&] { return "lease " + to_string(lease) + " ends while its holder trusts it"; });
}

}  // namespace conclave::sim
