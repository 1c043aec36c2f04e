#include <utility>

#include "watch_feed.hpp"

/// Permissions and quotas for watches.
namespace conclave::engine {

bool WatchFeed::may_watch(ConnectionId id, RequestId request, const mvcc::KeySelector& keys) const {
  if (!context_.machine->access().enabled) return true;
  const auto may = context_.machine->permits(context_.clients.at(id).caller(), keys, mvcc::Permission::read);
  if (!may) context_.refuse(id, request, may.error().code, may.error().context);
  return may.has_value();
}

bool WatchFeed::quota_admits(ConnectionId id, RequestId request, ByteView begin) const {
  for (const auto& [prefix, quota] : context_.watch_quotas) {
    if (!begin.starts_with(prefix) || quota.used < quota.limit) continue;
    context_.refuse(id, request, Errc::no_space,
                    "the quota of \"" + prefix + "\": the limit is " + std::to_string(quota.limit) +
                        " watches on each member; cancel some watches or raise the quota");
    return false;
  }
  return true;
}

void WatchFeed::count_for_quotas(ByteView begin, bool added) {
  for (auto& [prefix, quota] : context_.watch_quotas) {
    if (begin.starts_with(prefix)) added ? ++quota.used : --quota.used;
  }
}

void WatchFeed::on_access_changed() {
  const mvcc::Machine& machine = *context_.machine;
  std::vector<std::pair<Key, Errc>> refused;
  const auto look_at = [&](const Key& key, const mvcc::KeySelector& keys) {
    const auto may = machine.permits(context_.clients.at(key.first).caller(), keys, mvcc::Permission::read);
    if (!may) refused.emplace_back(key, may.error().code);
  };
  for (const auto& [id, connection] : connections_) {
    for (const auto& [watch_id, watch] : connection.watches) {
      const mvcc::WatchSpec& spec = index_->spec(watch.group);
      look_at({id, watch_id}, {spec.kind, spec.begin, spec.end});
    }
  }
  for (const auto& [key, reason] : refused) end(key, {reason, machine.compacted()});
  refused.clear();
  for (const auto& [turn, owner] : turn_owners_) look_at(owner.watch, {mvcc::KeySelector::Kind::prefix, owner.prefix, {}});
  for (const auto& [key, reason] : refused) {
    cancel_turn(key.first, connections_.at(key.first), key.second);
    context_.ports.clients.push_watch_ended(key.first, key.second, {reason, machine.compacted()});
  }
  context_.watch_quotas.clear();
  for (const auto& quota : machine.access_list({{}, mvcc::credential_of_member}).quotas) {
    if (quota.limit.watches != 0) context_.watch_quotas[quota.limit.prefix].limit = quota.limit.watches;
  }
  if (context_.watch_quotas.empty()) return;
  for (const auto& [id, connection] : connections_) {
    for (const auto& [watch_id, watch] : connection.watches) count_for_quotas(index_->spec(watch.group).begin, true);
  }
}

}  // namespace conclave::engine
