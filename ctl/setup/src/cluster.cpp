#include "cluster.hpp"

#include <algorithm>
#include <future>
#include <nlohmann/json.hpp>
#include <sstream>

#include "certificates.hpp"
#include "conclave/base/base64.hpp"
#include "conclave/base/limits.hpp"
#include "conclave/base/parse_number.hpp"
#include "conclave/base/setup_records.hpp"
#include "conclave/credentials.hpp"
#include "conclave/json/parse.hpp"
#include "conclave/operator_call.hpp"
#include "conclave/program/member_probe.hpp"
#include "settings.hpp"

namespace conclave::setup {
namespace {

// A large fleet's inventory does not fit one request. The head has the name of its parts, their number, and the signature.
constexpr std::size_t part_bytes_max = std::size_t{256} << 10U;
constexpr std::size_t part_bytes_min = limits::request_bytes_min / 2;
constexpr std::size_t inventory_bytes_max = std::size_t{64} << 20U;

std::string head_key() { return std::string(setup_records::inventory_prefix) + "inventory"; }
std::string prefix_of_parts(const std::string& name) { return head_key() + "/" + name + "/"; }

}  // namespace

Result<Cluster> Cluster::open(ClientOptions login) {
  auto client = Client::open(login);
  if (!client) return fail(client.error());
  Cluster cluster(std::move(login), std::move(*client));
  if (const auto read = cluster.read_inventory().and_then([&] { return cluster.apply({}); }); !read) return fail(read.error());
  return cluster;
}

Result<void> Cluster::read_inventory() {
  const auto head = client_.get(head_key());
  if (!head) return fail(head.error());
  if (!head->kv) return {};
  head_ = head->kv->mod_revision;
  std::size_t count = 0;
  std::string signature, text;
  std::istringstream(head->kv->value.substr(0, 1024)) >> parts_ >> count >> signature;
  for (std::size_t number = 0; number < count && text.size() < inventory_bytes_max; ++number) {
    const auto part = client_.get(prefix_of_parts(parts_) + std::to_string(number));
    if (!part) return fail(part.error());
    if (!part->kv) break;
    text += part->kv->value;
  }
  const std::string authorities = login_.tls ? read_file(login_.tls->ca_file).value_or("") : "";
  if (is_signed(text, from_base64(signature).value_or(""), authorities)) inventory_ = std::move(text);
  return {};
}

Result<void> Cluster::store(const Inventory& inventory, const std::string& ca_key) {
  const std::string text = to_text(inventory);
  if (text == inventory_) return {};
  const std::string name = random_hex(8), signature = signature_of(text, ca_key);
  if (signature.empty()) return invalid("the CA's key is missing, damaged or encrypted");
  std::size_t count = 0;
  for (std::size_t stored = 0, part_bytes = part_bytes_max; stored < text.size();) {
    const auto put = client_.put(prefix_of_parts(name) + std::to_string(count), text.substr(stored, part_bytes));
    if (!put && put.error().code == Errc::too_large && part_bytes > part_bytes_min) {
      part_bytes /= 2;  // the cluster has a lower max-request-bytes
      continue;
    }
    if (!put) return fail(put.error());
    stored += part_bytes;
    ++count;
  }
  Txn txn;
  txn.when(Compare::mod_revision_is(head_key(), head_));
  txn.then(PutOp{head_key(), name + " " + std::to_string(count) + " " + to_base64(signature)});
  txn.then(DeleteOp{Keys::prefix(prefix_of_parts(parts_)), false}).otherwise(DeleteOp{Keys::prefix(prefix_of_parts(name)), false});
  const auto done = client_.txn(std::move(txn));
  if (!done) return fail(done.error());
  if (!done->succeeded) return fail(Errc::already_exists, "another copy of the directory has changed the inventory meanwhile");
  return {};
}

Result<void> Cluster::apply(const AccessChanges& changes) {
  for (const AccessChange& change : changes)
    if (auto done = client_.access_change(change); !done) return done;
  return client_.access_list().transform([&](const AccessList& rules) { rules_ = rules; });
}

std::set<std::string> Cluster::revoked() const {
  std::set<std::string> ids;
  for (const AccessRole& role : rules_.roles)
    for (const Grant& grant : role.grants)
      if (role.name.starts_with(setup_records::revoked_role) && grant.keys.begin.starts_with(setup_records::revoked_prefix))
        ids.insert(grant.keys.begin.substr(setup_records::revoked_prefix.size()));
  return ids;
}

Result<std::string> Cluster::ask(const std::string& endpoint, const char* query) const {
  const auto password = read_password(login_.password_file);
  if (!password) return fail(password.error());
  protocol::OperatorRequest request{protocol::OperatorRequest::Action::clients};
  request.user = login_.user;
  request.password = *password;
  request.plan = query;
  return call_member(endpoint, login_.tls, request, login_.request_timeout).transform([](const auto& reply) { return reply.json; });
}

Cluster::Revocations Cluster::revoked_anywhere() {
  const auto list = client_.members();
  if (!list) return {revoked(), {"any member"}};
  Revocations found{revoked()};
  for (const program::ProbedMember& member : program::probe_members(login_, list->members, login_.request_timeout)) {
    const auto reply = member.problem.empty() ? ask(member.endpoint, setup_records::listed_query) : fail(Errc::not_sent);
    const auto json = parse_json<nlohmann::json>(reply.value_or(""), nullptr, false);
    if (!json.contains(setup_records::listed_query)) {
      found.unread.push_back(member.name);
      continue;
    }
    std::set<std::string>& listed = found.listed[member.name];
    for (const auto& serial : json.at(setup_records::listed_query))
      if (serial.is_string()) listed.insert(serial.get<std::string>());
    found.ids.insert(listed.begin(), listed.end());
  }
  return found;
}

Result<MemberList> Cluster::members() { return program::current_members(client_, {}); }

std::string Cluster::backup_location() {
  auto status = client_.status();
  if (status && status->role != "leader") {
    const auto list = client_.members();
    if (!list) return {};
    const auto leader = std::ranges::find(list->members, status->leader, &Member::id);
    if (leader == list->members.end()) return {};
    status =
        program::open_one_endpoint(login_, leader->client_address, true).and_then([](Client client) { return client.status(); });
  }
  if (!status || !status->backup) return {};
  const std::string& place = status->backup->place;
  const std::string successor = "/timeline-" + to_string(status->timeline);
  return place.ends_with(successor) ? place.substr(0, place.size() - successor.size()) : place;
}

AccessChanges Cluster::missing_revocations(const Inventory& inventory) const {
  const std::set<std::string> known = revoked();
  std::set<std::string> roles;
  for (const AccessRole& role : rules_.roles) roles.insert(role.name);
  AccessChanges changes;
  for (const auto& [id, holder] : revoked_ids(inventory)) {
    if (known.contains(id)) continue;
    const std::string role = std::string(setup_records::revoked_role) + holder;
    if (roles.insert(role).second) changes.push_back({AccessChange::RoleAdd{role}});
    changes.push_back({AccessChange::RoleGrant{role, {Keys::one(std::string(setup_records::revoked_prefix) + id)}}});
  }
  return changes;
}

Result<void> Cluster::check_can_spare(const std::string& name) {
  auto list = members();
  if (!list) return fail(list.error());
  std::erase_if(list->members, [](const Member& member) { return !member.voter; });
  const auto voters = std::ssize(list->members);
  if (std::erase_if(list->members, [&](const Member& member) { return member.name == name; }) == 0) return {};
  const auto others = program::probe_members(login_, list->members, login_.request_timeout);
  if (2 * std::ranges::count_if(others, [](const auto& member) { return member.problem.empty(); }) > voters) return {};
  return invalid("without " + name +
                 " the cluster would lose its quorum; start the other members, or run `conclavectl member remove " + name +
                 "` first");
}

Result<Report> Cluster::unconfirmed_members(const std::string& except) {
  auto list = members();
  if (!list) return fail(list.error());
  std::erase_if(list->members, [&](const Member& member) { return member.name == except; });
  Report unconfirmed;
  for (const program::ProbedMember& member : program::probe_members(login_, list->members, login_.request_timeout)) {
    const auto reply = member.problem.empty() ? ask(member.endpoint, setup_records::revoked_query) : fail(Errc::not_sent);
    if (!reply)
      unconfirmed.push_back(member.name + " does not respond, and accepts them until it has caught up or has its new bundle");
    else if (parse_whole_number<std::size_t>(*reply).value_or(0) < revoked().size())
      unconfirmed.push_back(member.name + " is behind, and accepts them until it has caught up or has its new bundle");
  }
  return unconfirmed;
}

std::string tls_refusal(const ClientOptions& login) {
  const ClientOptions anonymous{.tls = login.tls,
                                .request_timeout = std::min(login.request_timeout, std::chrono::milliseconds(2000))};
  std::vector<std::future<Result<Response<Status>>>> probes;
  probes.reserve(login.endpoints.size());
  for (const std::string& endpoint : login.endpoints)
    probes.push_back(std::async(std::launch::async, [&anonymous, &endpoint] {
      return program::open_one_endpoint(anonymous, endpoint, true).and_then([](Client client) { return client.status(); });
    }));
  std::string refusal;
  for (auto& probe : probes) {
    const auto status = probe.get();
    if (status || status.error().code == Errc::no_leader) return {};
    if (status.error().code == Errc::unauthenticated) refusal = status.error().context;
  }
  return refusal;
}

Result<void> try_members(const Inventory& inventory, const TlsOptions& tls, std::chrono::milliseconds timeout) {
  for (const auto& [name, machine] : inventory.machines) {
    if (!machine.is_member()) continue;
    auto client = program::open_one_endpoint({.tls = tls, .request_timeout = timeout, .connect_timeout = timeout},
                                             client_address(machine), true);
    if (!client) return fail(client.error());
    if (const auto status = client->status(); !status) return fail(Errc::not_sent, name + ": " + status.error().context);
  }
  return {};
}

}  // namespace conclave::setup
