#include "client_table.hpp"

#include <algorithm>
#include <utility>

namespace conclave::engine {
namespace {

constexpr Duration traffic_period = seconds(10);
constexpr Duration slow_request = milliseconds(500);

std::string address_of(const ClientConnected& connected) {
  if (connected.port == 0) return connected.address;
  const bool is_v6 = connected.address.find(':') != std::string::npos;
  return (is_v6 ? "[" + connected.address + "]" : connected.address) + ":" + std::to_string(connected.port);
}

ClientUsage with_traffic(const ClientTable::Client& client) {
  ClientUsage usage = client.usage;
  for (const ClientTable::Traffic& traffic : client.traffic) {
    usage.requests += traffic.requests;
    usage.bytes_in += traffic.bytes_in;
    usage.bytes_out += traffic.bytes_out;
  }
  return usage;
}

bool is_heavy(const ClientTable::ClientPtr& client) {
  const ClientUsage usage = with_traffic(*client);
  return usage.bytes_in + usage.bytes_out >= 1'000'000;
}

}  // namespace

std::uint64_t ClientTable::Throttle::take(Instant now) {
  ++cases;
  if (now < next) return 0;
  next = now + traffic_period;
  return std::exchange(cases, 0);
}

ClientTable::ClientPtr ClientTable::join(const Key& key) {
  const auto& [protocol, address, user] = key;
  ClientPtr alone;
  ClientPtr& client = protocol == ClientProtocol::native ? alone : of_gateway_[key];
  if (!client) client = std::make_shared<Client>(Client{++last_number_, {protocol, address, user}});
  ++client->connections;
  return client;
}

void ClientTable::on_connected(const ClientConnected& connected) {
  ClientPtr client = join({connected.protocol, address_of(connected), connected.identity});
  client->is_own = connected.own;
  connections_[connected.connection] = std::move(client);
}

void ClientTable::on_closed(ConnectionId connection) {
  const auto closed = connections_.extract(connection);
  if (!closed) return;
  --closed.mapped()->connections;
  if (closed.mapped()->usage.protocol == ClientProtocol::native && is_heavy(closed.mapped())) departed_.push_back(closed.mapped());
  if (departed_.size() > ClientList::listed_max) departed_.pop_front();
}

void ClientTable::on_asked(const ClientAsked& asked) {
  Traffic& traffic = client_of(asked.connection)->traffic[period_];
  if (!std::holds_alternative<LoginRequest>(asked.body)) ++traffic.requests;
  if (const auto* write = std::get_if<WriteRequest>(&asked.body)) traffic.bytes_in += write->request.size();
}

void ClientTable::on_reply(ConnectionId connection, const ReplyBody& body) {
  const auto found = connections_.find(connection);
  if (found == connections_.end()) return;
  ClientPtr& client = found->second;
  std::size_t bytes = 0;
  if (const auto* response = std::get_if<mvcc::ResponsePtr>(&body)) {
    bytes = mvcc::size_of(**response);
    if (const auto* granted = std::get_if<mvcc::LeaseGranted>(&(*response)->body)) hold(client, granted->id);
    if (const auto* opened = std::get_if<mvcc::SessionOpened>(&(*response)->body)) hold(client, opened->id);
    if (const auto* renewed = std::get_if<mvcc::LeaseRenewed>(&(*response)->body)) {
      for (const auto& row : renewed->rows)
        if (row.ttl.count() != 0) hold(client, row.id);
    }
  } else if (const auto* ages = std::get_if<LeaseAges>(&body)) {
    bytes = ages->rows.size() * sizeof(LeaseAges::Row);
  } else if (const auto* piece = std::get_if<CopyPiece>(&body)) {
    bytes = piece->bytes.size();
  } else if (const auto* login = std::get_if<LoggedIn>(&body)) {
    if (client->usage.protocol != ClientProtocol::native) {
      --client->connections;
      client = join({client->usage.protocol, client->usage.address, login->user});
    }
    client->usage.user = login->user;
  } else if (const auto* refused = std::get_if<mvcc::Refused>(&body); refused != nullptr && refused->code == Errc::overloaded) {
    if (const std::uint64_t cases = refused_.take(now_); cases != 0)
      log_.warning("limit reached",
                   {{"why", refused->context}, {"from", client->usage.address}, {"user", client->usage.user}, {"cases", cases}});
  }
  client->traffic[period_].bytes_out += bytes;
}

void ClientTable::on_pushed(ConnectionId connection, std::size_t bytes) {
  if (const auto found = connections_.find(connection); found != connections_.end())
    found->second->traffic[period_].bytes_out += bytes;
}

void ClientTable::on_served(ConnectionId connection, std::string_view kind, Instant since) {
  if (now_ - since < slow_request || !connections_.contains(connection)) return;
  const ClientUsage& client = client_of(connection)->usage;
  const auto millis = static_cast<std::uint64_t>((now_ - since) / milliseconds(1));
  if (const std::uint64_t cases = slow_.take(now_); cases != 0)
    log_.info("slow request",
              {{"kind", std::string(kind)}, {"ms", millis}, {"from", client.address}, {"user", client.user}, {"cases", cases}});
}

void ClientTable::hold(const ClientPtr& client, LeaseId lease) {
  ClientPtr& holder = holders_[lease];
  if (holder == client) return;
  if (holder) --holder->usage.leases;
  holder = client;
  ++holder->usage.leases;
}

void ClientTable::on_applied(const mvcc::StateDelta& delta) {
  if (holders_.empty()) return;
  for (const auto& change : delta.changes) {
    const auto* const ended = std::get_if<mvcc::LeaseErase>(&change);
    if (ended == nullptr) continue;
    if (const auto held = holders_.extract(ended->id)) --held.mapped()->usage.leases;
  }
}

void ClientTable::on_machine_replaced(const mvcc::Machine& machine) {
  std::erase_if(holders_, [&](const auto& held) {
    if (machine.lease(held.first, false)) return false;
    --held.second->usage.leases;
    return true;
  });
}

void ClientTable::tick() {
  if (now_ < next_period_) return;
  next_period_ = now_ + traffic_period;
  period_ = (period_ + 1) % std::tuple_size_v<decltype(Client::traffic)>;
  std::erase_if(of_gateway_, [](const auto& item) { return item.second->connections == 0; });
  for (const auto& [connection, client] : connections_) client->traffic[period_] = {};
  for (const ClientPtr& client : departed_) client->traffic[period_] = {};
  std::erase_if(departed_, std::not_fn(is_heavy));
}

ClientList ClientTable::list(const std::function<std::size_t(ConnectionId)>& watches_of) const {
  std::map<std::uint64_t, ClientUsage> by_number;
  for (const auto& [connection, client] : connections_)
    if (!client->is_own)
      by_number.try_emplace(client->number, with_traffic(*client)).first->second.watches += watches_of(connection);
  for (const ClientPtr& client : departed_) by_number.emplace(client->number, with_traffic(*client));
  ClientList list{{}, by_number.size()};
  for (auto& [number, usage] : by_number) list.clients.push_back(std::move(usage));
  std::ranges::stable_sort(list.clients, std::greater(),
                           [](const ClientUsage& usage) { return std::pair(usage.bytes_in + usage.bytes_out, usage.requests); });
  list.clients.resize(std::min(list.total, ClientList::listed_max));
  return list;
}

}  // namespace conclave::engine
