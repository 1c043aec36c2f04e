#include <algorithm>
#include <nlohmann/json.hpp>
#include <numeric>

#include "files.hpp"
#include "health.hpp"
#include "member_role.hpp"
#include "origins.hpp"

namespace conclave::monitoring {
namespace {

using http::ExchangePtr;
using Json = nlohmann::ordered_json;

std::uint64_t answered(const Meter& meter, RequestKind kind) {
  std::uint64_t count = 0;
  for (std::size_t outcome = 0; outcome < Meter::outcomes; ++outcome) count += meter.answered(kind, outcome);
  return count;
}

Json counters_json(const Sources& sources) {
  const Meter& meter = sources.meter;
  std::uint64_t requests = 0;
  for (std::size_t kind = 0; kind < request_kinds; ++kind) requests += answered(meter, static_cast<RequestKind>(kind));
  const auto& flushes = meter.disk_flush().counts();
  return {{"requests", requests},
          {"writes", answered(meter, RequestKind::write)},
          {"reads", answered(meter, RequestKind::read)},
          {"flushes", std::accumulate(flushes.begin(), flushes.end(), std::uint64_t{0})},
          {"flush_micros", std::chrono::duration_cast<microseconds>(meter.disk_flush().sum()).count()},
          {"leader_changes", sources.engine.counters().leader_changes}};
}

Json members_json(const Sources& sources) {
  const raft::Membership& membership = sources.engine.core().membership();
  const raft::Status raft = sources.engine.core().status();
  Json members = Json::array();
  for (const raft::Member& member : membership.members) {
    Json json = {{"id", to_string(member.id)}, {"name", member.name}, {"kind", member_role(membership, member)}};
    if (!member.zone.empty()) json["zone"] = member.zone;
    if (member.never_leads) json["never_leads"] = true;
    const bool is_url = member.http_address.find("://") != std::string::npos;  // one that this page cannot use
    if (!member.http_address.empty() && !is_url) json["http"] = origin_of(member.http_address, sources.tls);
    if (std::ranges::binary_search(membership.voters, member.id)) json["voter"] = true;
    const auto peer = std::ranges::find(raft.peers, member.id, &raft::PeerStatus::id);
    if (peer != raft.peers.end()) {
      if (peer->active) json["heard"] = true;
      json["match"] = peer->match.value();
    }
    members.push_back(std::move(json));
  }
  return members;
}

/// Null unless this member keeps the backup. Every user may read the state, so the backup's location and error texts, which only
/// root may see, are left out.
Json backup_json(const engine::StatusReply& status) {
  Json json;
  if (status.backup_behind) json["behind_ms"] = std::chrono::duration_cast<milliseconds>(*status.backup_behind).count();
  if (const auto& backup = status.backup) {
    json["first_ms"] = backup->first_millis;
    json["last_ms"] = backup->last_millis;
    json["checked_ms"] = backup->checked_millis;
    json["bytes"] = backup->bytes;
    json["failing"] = backup->failing;
    json["warning"] = !backup->warning.empty();
  }
  return json;
}

/// A JSON object: what the member is, its counters, and the members it knows. Numbers are plain; ids are text.
std::string state_of(const Sources& sources) {
  const engine::StatusReply status = sources.engine.status();
  const Json json = {{"id", to_string(status.member)},
                     {"name", status.name},
                     {"version", status.version},
                     {"role", name_of(static_cast<raft::Role>(status.role))},
                     {"leader", status.leader.is_zero() ? std::string() : to_string(status.leader)},
                     {"term", status.term.value()},
                     {"last", status.index.value()},
                     {"durable", status.durable.value()},
                     {"committed", status.committed.value()},
                     {"applied", status.applied.value()},
                     {"revision", status.revision.value()},
                     {"compacted", status.compacted.value()},
                     {"timeline", std::to_string(status.timeline.value())},
                     {"keys", status.key_count},
                     {"data_bytes", status.data_bytes},
                     {"quota_bytes", status.quota_bytes},
                     {"leases", status.lease_count},
                     {"watches", status.watch_count},
                     {"connections", status.connection_count},
                     {"alarms", status.alarms},
                     {"step", status.step},
                     {"backup", backup_json(status)},
                     {"counters", counters_json(sources)},
                     {"members", members_json(sources)}};
  return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

std::vector<std::string> origins(const Sources& sources) { return origins_of(sources.engine.core().membership(), sources.tls); }

void give_file(const Sources& sources, const ExchangePtr& exchange, std::string_view name) {
  const auto all = files();
  const auto file = std::ranges::find(all, name, &File::name);
  if (file == all.end()) return exchange->refuse({404, "not_found", "no such dashboard file: " + std::string(name)});
  exchange->reply({200, std::string(file->text), std::string(file->content_type), page_fields(origins(sources))});
}

void give_json(const Sources& sources, const ExchangePtr& exchange, std::string json) {
  const std::string_view origin = exchange->request().head.fields.get("Origin");
  http::Fields fields = reader_fields(origin, origins(sources), sources.cors);
  fields.set("Cache-Control", "no-store");
  fields.set("X-Content-Type-Options", "nosniff");
  exchange->reply({200, std::move(json), "application/json", std::move(fields)});
}

/// Browsers ask this before a page of another member sends its login along.
void allow_login(const Sources& sources, const ExchangePtr& exchange) {
  http::Fields fields = reader_fields(exchange->request().head.fields.get("Origin"), origins(sources), sources.cors);
  if (fields.size() != 0) fields.add("Access-Control-Allow-Headers", "authorization");
  exchange->reply({204, "", "", std::move(fields)});
}

}  // namespace

void add_dashboard(http::Router& router, const Sources& sources) {
  router.add("GET", "/ui", [sources](const ExchangePtr& exchange) { give_file(sources, exchange, "index.html"); });
  // The page names its files from where it lies.
  router.add("GET", "/ui/", [](const ExchangePtr& exchange) { exchange->reply({308, "", "", {{"Location", "../ui"}}}); });
  router.add("GET", "/ui/{file}",
             [sources](const ExchangePtr& exchange) { give_file(sources, exchange, exchange->request().parts.get("file")); });
  router.add("GET", "/ui/state", [sources](const ExchangePtr& exchange) { give_json(sources, exchange, state_of(sources)); });
  router.add("GET", "/ui/clients",
             [sources](const ExchangePtr& exchange) { give_json(sources, exchange, sources.engine.clients().as_json<Json>()); });
  for (const char* const path : {"/ui/state", "/ui/clients"})
    router.add("OPTIONS", path, [sources](const ExchangePtr& exchange) { allow_login(sources, exchange); });
}

}  // namespace conclave::monitoring
