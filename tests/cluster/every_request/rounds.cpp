#include "rounds.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "together.hpp"

namespace conclave::test {
namespace {

constexpr std::size_t value_bytes_max = 1536 * 1024;
constexpr std::size_t operations_max = 128;
constexpr std::size_t operation_bytes = 256;  // of a request, beside its value, at most

std::string well(const Reply&) { return {}; }

template <class T>
Check expects(std::function<bool(const T&)> holds) {
  return [holds = std::move(holds)](const Reply& reply) -> std::string {
    const auto* body = std::get_if<T>(&reply.body);
    if (body == nullptr) return "an answer of another kind";
    return holds(*body) ? "" : "a wrong answer";
  };
}

PutOp put_of(std::string key, std::string value) {
  PutOp op;
  op.key = std::move(key);
  op.value = std::move(value);
  return op;
}

Read read_of(Keys keys, Consistency consistency) {
  RangeOp op;
  op.keys = std::move(keys);
  Read read;
  read.query = std::move(op);
  read.consistency = consistency;
  return read;
}

}  // namespace

// --- Compaction ---

void Compactor::advance(std::size_t worker, Revision revision) {
  const std::lock_guard lock(mutex_);
  needed_[worker] = revision;
}

void Compactor::compact(Client& client, Tally& tally) {
  const std::lock_guard lock(mutex_);
  const Revision next = compacted_.next();
  if (next >= *std::min_element(needed_.begin(), needed_.end())) return;
  compacted_ = next;
  Together together(client, tally);
  together.ask("compact", Write{Write::Compact{next}, {}}, well);
  together.wait(std::chrono::minutes(1));
}

// --- Rounds ---

Rounds::Rounds(const Plan& plan, std::size_t worker, Compactor& compactor, Tally& tally)
    : plan_(plan), worker_(worker), compactor_(compactor), tally_(tally), prng_(worker + 1) {}

Client Rounds::open(std::size_t member, Way way) const {
  ClientOptions options;
  options.endpoints = {plan_.endpoints[member]};
  options.request_timeout = plan_.timeout;
  options.follow_leader = way == Way::guest;
  options.exactly_once = way != Way::plain;
  auto opened = Client::open(std::move(options));
  if (!opened) throw std::runtime_error(opened.error().message());
  return std::move(*opened);
}

Client& Rounds::client_for(std::size_t member, Way way, std::optional<Client>& guest) {
  if (way == Way::guest) return guest.emplace(open(member, way));
  const auto found = stay_.find({member, way});
  if (found != stay_.end()) return found->second;
  return stay_.emplace(std::pair(member, way), open(member, way)).first->second;
}

void Rounds::run(std::size_t round) {
  const std::size_t members = plan_.endpoints.size();
  std::optional<Client> guest;
  Client& client = client_for(round % members, static_cast<Way>(round / members % 3), guest);
  const Told told = begin(client);
  if (told.put.is_zero() || told.lease.is_zero()) {  // errors that have been counted
    (void)client.erase(Keys::prefix(key("")));       // or the next round would count these keys as a wrong answer
    return;
  }
  look(client, told);
  clear(client, told);
  compactor_.advance(worker_, told.put);
  compactor_.compact(client, tally_);
}

/// Mostly small; of the others as many have four digits as six, and some are as large as can be.
std::size_t Rounds::size(std::size_t bytes_max) {
  if (prng_.chance(9, 10)) return prng_.between(1, std::min<std::size_t>(bytes_max, 256));
  if (prng_.chance(1, 20)) return bytes_max;
  return prng_.between(1, std::min(bytes_max, std::size_t{1} << prng_.between(8, 21)));
}

/// All at once, before the client knows more than the member it was given.
Rounds::Told Rounds::begin(Client& client) {
  value_ = std::string(size(value_bytes_max), static_cast<char>('a' + prng_.below(26)));
  operations_ = prng_.between(1, prng_.chance(1, 2) ? operations_max : 8);
  Txn txn;
  std::size_t room = value_bytes_max - operations_ * operation_bytes;
  for (std::size_t number = 0; number < operations_; ++number) {
    const std::size_t bytes = size(std::max<std::size_t>(room / 2, 1));
    room -= std::min(room, bytes);
    txn.then(put_of(key("many/" + std::to_string(number)), std::string(bytes, 'v')));
  }
  Told told;
  Together together(client, tally_);
  together.ask("put", Write{put_of(key("one"), value_), {}}, [&](const Reply& reply) {
    told.put = reply.header.revision;
    return std::string();
  });
  together.ask("txn", Write{std::move(txn), {}},
               expects<TxnResult>([this](const TxnResult& result) { return result.results.size() == operations_; }));
  together.ask("lease grant", Write{Write::LeaseGrant{{}, std::chrono::seconds(60), "every", ""}, {}}, [&](const Reply& reply) {
    if (const auto* granted = std::get_if<LeaseGranted>(&reply.body)) told.lease = granted->id;
    return std::string(told.lease.is_zero() ? "a wrong answer" : "");
  });
  Read leases;
  leases.query = Read::LeaseList{{}, 10};
  together.ask("lease list", std::move(leases), well);
  together.ask("status", Ask{Ask::Status{}}, well);
  together.ask("members", Ask{Ask::MemberList{}},
               expects<MemberList>([this](const MemberList& list) { return list.members.size() == plan_.endpoints.size(); }));
  together.ask("hash", Ask{Ask::Hash{}}, well);
  together.wait(plan_.timeout * 4);
  return told;
}

void Rounds::look(Client& client, const Told& told) {
  const auto is_put = [this](const RangeResult& result) { return result.kvs.size() == 1 && result.kvs.front().value == value_; };
  const auto has_lease = [](const LeaseRenewed& renewed) {
    return renewed.rows.size() == 1 && renewed.rows.front().ttl > std::chrono::milliseconds(0);
  };
  Together together(client, tally_);
  together.ask("get", read_of(Keys::one(key("one")), Consistency::linearizable), expects<RangeResult>(is_put));
  together.ask("get, serializable", read_of(Keys::one(key("one")), Consistency::serializable), well);
  together.ask("range", read_of(Keys::prefix(key("many/")), Consistency::linearizable),
               expects<RangeResult>([this](const RangeResult& result) { return result.count == operations_; }));
  together.ask("lease renew", Write{Write::LeaseRenew{{told.lease}}, {}}, expects<LeaseRenewed>(has_lease));
  Read lease;
  lease.query = Read::LeaseTimeToLive{told.lease, true};
  together.ask("lease timetolive", std::move(lease), well);
  // Its answer is as large as what is there, and much larger than the request.
  Txn txn;
  RangeOp all;
  all.keys = Keys::prefix(key(""));
  txn.then(put_of(key("seen"), "x")).then(std::move(all));
  together.ask("txn that reads", Write{std::move(txn), {}}, well);
  together.watch(key("one"), told.put);
  together.queue_up(key("turn/"));
  together.wait(plan_.timeout * 4);
}

void Rounds::clear(Client& client, const Told& told) {
  Together together(client, tally_);
  DeleteOp op;
  op.keys = Keys::prefix(key("many/"));
  together.ask("delete", Write{op, {}},
               expects<DeleteResult>([this](const DeleteResult& result) { return result.deleted == operations_; }));
  op.keys = Keys::prefix(key("turn/"));
  together.ask("delete", Write{op, {}}, expects<DeleteResult>([](const DeleteResult& result) { return result.deleted == 1; }));
  together.ask("lease revoke", Write{Write::LeaseRevoke{told.lease}, {}}, well);
  together.wait(plan_.timeout * 4);
}

}  // namespace conclave::test
