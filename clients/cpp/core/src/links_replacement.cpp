// How the client finds out that its cluster was replaced or rolled back.

#include <algorithm>

#include "links.hpp"

namespace conclave::client {

void Links::note_failure(const std::string& endpoint, const Lineage& foreign) {
  std::deque<Lineage>& latest = foreign_[endpoint];
  latest.push_back(foreign);
  while (latest.size() > address_count(endpoint)) latest.pop_front();
  if (superseded_) replacement_ = superseded_;
}

/// Every known address has failed, and most of the configured ones because `other` is there. A single wrong endpoint
/// among several must not end the waits of a program while its own cluster has an outage. Nor must a connection file that mixes
/// two clusters, so `other` must also have taken an address of the client's own.
bool Links::has_most_endpoints(const Lineage& other) const {
  const auto is_other = [&](const Lineage& found) { return is_same_timeline(found, other); };
  std::size_t foreign = 0;
  bool has_own_address = false;
  for (const std::string& endpoint : shared_.options.endpoints) {
    const auto latest = foreign_.find(endpoint);
    if (latest == foreign_.end() || latest->second.size() < address_count(endpoint)) return false;
    foreign += static_cast<std::size_t>(std::ranges::count_if(latest->second, is_other));
    has_own_address |= !unproven_endpoints_.contains(endpoint) && std::ranges::any_of(latest->second, is_other);
  }
  const auto has_failed = [this](const std::string& address) { return foreign_.contains(address); };
  return has_own_address && 2 * foreign > targets() && std::ranges::all_of(known_addresses(), has_failed);
}

void Links::on_other_cluster(LinkId id, const std::string& endpoint, const Lineage& other) {
  const Timelines::Relation relation = shared_.timelines.relation_of(other);
  Error why = shared_.timelines.mismatch(endpoint, other);
  if (Attempt* const attempt = find_attempt(id)) attempt->foreign = other;
  cut(id, why);
  if (relation == Timelines::Relation::earlier || (relation == Timelines::Relation::unproven && !has_most_endpoints(other))) return;
  if (shared_.options.follow_restore || relation == Timelines::Relation::successor) drop_links();
  if (shared_.options.follow_restore) {
    // The learned addresses stay until the new cluster names its members, because it may be at none of the configured ones.
    shared_.timelines.move_to(other);
    foreign_.clear();
    zone_members_.clear();
    leader_ = MemberId();
    revision_ = Revision();
    failures_ = 0;
    start(endpoint, MemberId());
  } else {
    why.context += "; restart the client to use the new cluster";
    shared_.replaced = true;
    if (relation == Timelines::Relation::successor) superseded_ = why;
  }
  shared_.last_link_error = why.context;
  replacement_ = std::move(why);
}

void Links::on_revision_checked(Revision seen, Revision current) {
  may_be_rolled_back_ = false;
  if (current >= seen) return;
  Error why{Errc::wrong_cluster, "the cluster was rolled back from revision " + to_string(seen) + " to " + to_string(current)};
  drop_links();
  revision_ = current;
  if (!shared_.options.follow_restore) {
    why.context += "; restart the client to use it";
    shared_.replaced = true;
    superseded_ = why;
  }
  shared_.last_link_error = why.context;
  replacement_ = std::move(why);
}

void Links::drop_links() {
  note_use(false);
  drop_attempts();
  for (std::optional<Link>* link : {&main_, &retired_}) {  // they lead to members that were left behind, or named those
    if (!*link) continue;
    shared_.act(Disconnect{(*link)->id});
    news_.push_back({LinkNews::Kind::lost, (*link)->id, "the cluster was replaced"});
    link->reset();
  }
}

}  // namespace conclave::client
