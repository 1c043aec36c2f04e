#include "protocol.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "conclave/base/text.hpp"
#include "conclave/http_core/response.hpp"
#include "conclave/json/parse.hpp"
#include "conclave/locksmith_core/records.hpp"

namespace conclave::locksmith::fleetlock {
namespace {

using Json = nlohmann::json;
using http::Refusal;

constexpr std::string_view with_certificate = "fleetlock:";
constexpr std::size_t group_bytes_max = 128;

Refusal bad(std::string kind, std::string value) { return {400, std::move(kind), std::move(value)}; }

Refusal locked(std::string kind, const std::string& why) {
  return {423, std::move(kind), why + "; retry later. The server's log has the details"};
}

const Json* member(const Json& object, const char* name) {
  const auto found = object.find(name);
  return found == object.end() ? nullptr : &*found;
}

}  // namespace

bool is_group(std::string_view text) {
  return !text.empty() && text.size() <= group_bytes_max && is_alphanumeric_or(text, ".-");
}

std::variant<ClientParams, Refusal> parse_request(std::string_view body) {
  const Json json = parse_json<Json>(body, nullptr, false);
  if (json.is_discarded()) return bad("bad_body", "the body is not JSON");
  if (!json.is_object()) return bad("bad_body", "the body is not a JSON object");
  const Json* const params = member(json, "client_params");
  if (params == nullptr || !params->is_object()) return bad("bad_body", "the body has no client_params object");
  const Json* const id = member(*params, "id");
  if (id == nullptr || !id->is_string()) return bad("invalid_client_identity", "client_params.id must be a string");
  const Json* const group = member(*params, "group");
  if (group != nullptr && !group->is_string()) return bad("invalid_group", "client_params.group must be a string");
  ClientParams parsed{id->get<std::string>(), group == nullptr ? "default" : group->get<std::string>()};
  if (!can_be_machine(parsed.id)) return bad("invalid_client_identity", "client_params.id must be valid text of 1 to 1024 bytes");
  if (!is_group(parsed.group)) return bad("invalid_group", "client_params.group must be 1 to 128 letters, digits, dots and dashes");
  return parsed;
}

Refusal no_slot(GroupState state) {
  if (state == GroupState::full) return locked("failed_lock_semaphore_full", "all slots of the group are taken");
  if (state == GroupState::open) return locked("failed_lock_queue", "other machines are ahead in the queue");
  const std::string name(name_of(state));
  return locked("failed_lock_group_" + name, "the group grants no slot while it is " + name);
}

Refusal no_slot(Cause cause) {
  // With Cause::queue, another voter has its turn.
  if (cause == Cause::queue || cause == Cause::cluster)
    return locked("failed_lock_cluster", "conclave cannot spare this machine's member now");
  if (cause == Cause::window) return locked("failed_lock_window_closed", "the reboot window is closed");
  const std::string name(name_of(cause));
  return locked("failed_lock_" + name, "the reboot is blocked by the cause '" + name + "'");
}

Refusal slot_kept_for_member() { return locked("failed_unlock_cluster", "the slot stays until conclave's members have caught up"); }

std::string error_body(const Refusal& refusal) {
  return "{\"kind\":" + http::json_quote(refusal.kind) + ",\"value\":" + http::json_quote(refusal.text) + "}\n";
}

std::string taker(std::string_view common_name) {
  return common_name.empty() ? "fleetlock" : std::string(with_certificate).append(common_name);
}

bool may_touch(std::string_view taker, std::string_view by) { return !by.starts_with(with_certificate) || by == taker; }

}  // namespace conclave::locksmith::fleetlock
