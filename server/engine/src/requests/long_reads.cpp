#include "long_reads.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace conclave::engine {
namespace {

constexpr std::size_t steps_per_pass = 4;
constexpr unsigned restarts_max = 3;
/// What they bring is counted only when it has come.
constexpr std::size_t overlays_asked_max = 4;
constexpr Duration memory_patience = seconds(20);
/// A smaller response is always sent, so that locks and the operator's commands work however full the account is.
constexpr std::size_t counted_response_bytes_min = 2048;
/// A row of the present is a pointer into the store, in a vector that grows by doubling.
constexpr std::size_t row_pointer_bytes = 2 * sizeof(mvcc::KeyValuePtr);

template <class Body>
std::size_t row_count(const Body& body) {
  if (const auto* range = std::get_if<mvcc::RangeResult>(&body)) return range->kvs.size();
  std::size_t count = 0;
  if (const auto* txn = std::get_if<mvcc::TxnResult>(&body))
    for (const mvcc::OpResult& each : txn->results) count += row_count(each.body);
  return count;
}

std::string in_mebibytes(std::uint64_t bytes) { return std::to_string((bytes + (1U << 20U) - 1) >> 20U) + " MiB"; }

}  // namespace

Result<void> may_read(const Context& context, ConnectionId connection, const ReadRequest& read) {
  const mvcc::Machine& machine = *context.machine;
  if (!machine.access().enabled) return {};
  const auto client = context.clients.find(connection);
  if (client == context.clients.end()) return {};  // nobody is there to be told anything
  const mvcc::Caller caller = client->second.caller();
  if (const auto* range = std::get_if<mvcc::RangeOp>(&read.query)) return machine.permits(caller, read.guards, {*range});
  if (const auto* txn = std::get_if<mvcc::TxnOp>(&read.query)) return machine.permits(caller, read.guards, {*txn});
  if (const auto* lease = std::get_if<LeaseTimeToLive>(&read.query))
    return machine.permits(caller, lease->id, mvcc::Permission::read);
  return machine.permits(caller);
}

std::uint64_t LongReads::buffers_of(const ReadRequest& read, const mvcc::Response& response, std::size_t bytes) const {
  if (bytes < counted_response_bytes_min) return 0;
  const std::size_t copied = bytes <= read.copied_bytes_max ? bytes : read.copied_bytes_max / 4;
  return std::min(copied + row_count(response.body) * row_pointer_bytes, buffers_max());
}

bool LongReads::admit_at_once(const ReadRequest& read, const mvcc::ResponsePtr& response, std::size_t bytes) {
  const std::uint64_t buffers = buffers_of(read, *response, bytes);
  if (buffers == 0) return true;
  auto memory = std::make_unique<MemoryAccount::Share>(context_.memory);
  if (!memory->fits(buffers)) return false;
  memory->set_buffers(buffers);
  sent_.push_back({response, std::move(memory)});
  return true;
}

bool LongReads::count_progress(Read& read) const {
  MemoryAccount::Share& memory = *read.memory;
  std::uint64_t rows = read.slices * context_.config.slice_keys;
  if (const auto* range = std::get_if<mvcc::RangeOp>(&read.asked.query);
      range != nullptr && (range->count_only || range->limit != 0))
    rows = range->count_only ? 0 : std::min(rows, range->limit);
  const std::uint64_t unused = read.reserved - std::min(read.reserved, memory.version_bytes());
  memory.set_buffers(std::max(unused, std::min(rows * row_pointer_bytes, buffers_max())));
  if (memory.bytes() <= read.reserved || memory.fits()) return true;
  starve(read);
  return false;
}

void LongReads::begin(ConnectionId connection, RequestId request, ReadRequest read) {
  const ClientTable::ClientPtr& client = context_.usage.client_of(connection);
  const auto position = reads_
                            .emplace(next_token_++, Read{connection, request, std::move(read), client,
                                                         charge(client->waiting_reads, 1), context_.now, steps_})
                            .first;
  start(position->second);
  can_go_on_ = true;
  finish_if_done(position);
}

void LongReads::start(Read& read) {
  const auto* range = std::get_if<mvcc::RangeOp>(&read.asked.query);
  const mvcc::Op op = range != nullptr ? mvcc::Op{*range} : mvcc::Op{std::get<mvcc::TxnOp>(read.asked.query)};
  mvcc::SliceLimits limits{context_.config.slice_keys};
  if (read.asked.streamed) limits.whole_bytes_max = context_.config.machine.limits.streamed_bytes_max;
  if (!read.memory) read.memory = std::make_unique<MemoryAccount::Share>(context_.memory);
  read.slices = 0;
  read.sliced.emplace(op, *context_.machine, limits, counts_);
}

bool LongReads::restart(Position position) {
  if (!context_.machine->guards_hold(position->second.asked.guards)) {
    refuse(position, {Errc::fenced, "a guard of the read failed: the lock or leadership was lost"});
    return false;
  }
  start(position->second);
  can_go_on_ = true;
  return true;
}

void LongReads::refuse(Position position, const Error& why) {
  const auto done = reads_.extract(position);
  context_.refuse(done.mapped().connection, done.mapped().request, why.code, why.context);
}

void LongReads::starve(Read& read) const {
  read.needed = read.memory->bytes();
  read.sliced.reset();
  read.memory = std::make_unique<MemoryAccount::Share>(context_.memory);
  if (!read.starved_since) read.starved_since = context_.now;
}

bool LongReads::admit(Position position) {
  Read& read = position->second;
  const MemoryAccount& account = context_.memory;
  // Connections come and go, so they make no read too large.
  MemoryAccount alone;
  alone.set_capacity(memory_for_readers(context_.config.memory_max, context_.machine->data_bytes()));
  const bool can_fit = read.needed <= alone.share_max();
  // Twice as much, so that the attempts together cost no more than twice the last.
  read.reserved = std::min(2 * read.needed, account.share_max());
  if (read.needed <= account.share_max() && read.memory->fits(read.reserved)) {
    read.memory->set_buffers(read.reserved);
    return restart(position);
  }
  if (can_fit) context_.starved_at = context_.now;
  if (can_fit && context_.now - *read.starved_since < memory_patience) return false;
  ++context_.counters.refused_overload;
  refuse(position, {can_fit ? Errc::overloaded : Errc::too_large,
                    std::string(read_lacks_memory) + in_mebibytes(read.needed) + " of memory, and " +
                        (can_fit ? "other readers hold " + in_mebibytes(account.used()) + " of " +
                                       in_mebibytes(account.capacity()) + "; retry later"
                                 : "this member can spare " + in_mebibytes(alone.share_max()) + "; give it more") +
                        ", or read in smaller pages"});
  return false;
}

void LongReads::step() {
  can_go_on_ = false;
  if (reads_.empty() && sent_.empty()) return;
  // Thousands of slow readers must not slow down every pass.
  const bool sweeps = context_.now >= next_sweep_;
  if (sweeps) {
    next_sweep_ = context_.now + milliseconds(2);
    sent_.remove_if([](const Sent& sent) { return sent.response.expired(); });
  }
  std::map<std::uint64_t, std::vector<Position>> ready;  // by client
  for (auto next = reads_.begin(); next != reads_.end();) {
    const auto position = next++;
    if (!position->second.sliced && !(sweeps && admit(position))) continue;
    if (!position->second.overlay_at) ready[position->second.client->number].push_back(position);
  }
  // Clients take turns, however many reads each has.
  for (std::size_t count = 0; count < steps_per_pass && !ready.empty(); ++count) {
    auto client = ready.upper_bound(served_last_);
    if (client == ready.end()) client = ready.begin();
    served_last_ = client->first;
    const auto next = std::ranges::min_element(client->second, {}, [](Position read) { return read->second.last_step; });
    (*next)->second.last_step = ++steps_;
    step(*next);
    client->second.erase(next);
    if (client->second.empty()) ready.erase(client);
  }
  can_go_on_ = can_go_on_ || !ready.empty();
}

void LongReads::step(Position position) {
  Read& read = position->second;
  if (std::optional<mvcc::OverlayQuery> query = read.sliced->step(*context_.machine)) {
    read.overlay_at = query->at;
    read.memory->trim();
    // A crowd of new reads must delay neither one that holds memory already nor a look at a single key.
    const bool is_urgent = read.memory->bytes() != 0 || query->keys.end == query->keys.begin + '\0';
    overlays_[is_urgent ? 0 : 1].emplace_back(position->first, std::move(*query));
    return ask_for_overlays();
  }
  if (read.sliced->result()) return finish_if_done(position);
  ++read.slices;
  if (count_progress(read)) can_go_on_ = true;
}

void LongReads::ask_for_overlays() {
  while (overlays_asked_ < overlays_asked_max && !(overlays_[0].empty() && overlays_[1].empty())) {
    auto& queue = overlays_[overlays_served_++ % overlays_.size()];
    if (queue.empty()) continue;
    auto [token, query] = std::move(queue.front());
    queue.pop_front();
    if (!reads_.contains(token)) continue;
    ++overlays_asked_;
    context_.ports.state.read_overlay(token, std::move(query));
  }
}

void LongReads::on_overlay(OverlayRead read) {
  overlays_asked_ -= std::min<std::size_t>(overlays_asked_, 1);
  ask_for_overlays();
  const auto position = reads_.find(read.token);
  if (position == reads_.end()) return;
  mvcc::SlicedRead& sliced = *position->second.sliced;
  const Revision at = *std::exchange(position->second.overlay_at, std::nullopt);
  if (read.compacted) return finish(position, fail(Errc::compacted, "revision " + to_string(at)), at == sliced.revision());
  if (read.damaged)
    return refuse(position,
                  {Errc::corruption, "the history of revision " + to_string(at) + " is damaged on " + context_.config.name +
                                         ", which tries to mend it; retry, or use another member"});
  MemoryAccount::Share& memory = *position->second.memory;
  for (auto& [key, kv] : read.overlay.rows)
    if (kv) memory.add(kv);
  if (!count_progress(position->second)) return;
  sliced.take(std::move(read.overlay));
  finish_if_done(position);
}

void LongReads::finish_if_done(Position position) {
  mvcc::SlicedRead& sliced = *position->second.sliced;
  if (!sliced.result()) return;
  const bool was_overtaken =
      !*sliced.result() && sliced.result()->error().code == Errc::compacted && sliced.revision() < context_.machine->compacted();
  finish(position, std::move(*sliced.result()), was_overtaken);
}

void LongReads::finish(Position position, Result<mvcc::OpResult> result, bool may_restart) {
  Read& read = position->second;
  // A read of the present must not fail because the revision at which it began was compacted meanwhile.
  if (may_restart && read.restarts++ < restarts_max) {
    read.memory.reset();
    return static_cast<void>(restart(position));
  }
  if (auto may = may_read(context_, read.connection, read.asked); !may) result = fail(std::move(may.error()));
  if (!result) return refuse(position, result.error());
  mvcc::ResponseBody body =
      std::visit([](auto&& each) { return mvcc::ResponseBody(std::forward<decltype(each)>(each)); }, std::move(result->body));
  const auto response = std::make_shared<const mvcc::Response>(mvcc::Response{read.sliced->revision(), std::move(body)});
  read.memory->trim();
  read.memory->set_buffers(buffers_of(read.asked, *response, mvcc::size_of(*response)));
  if (read.memory->bytes() > read.reserved && !read.memory->fits()) return starve(read);
  sent_.push_back({response, std::move(read.memory)});
  const auto done = reads_.extract(position);
  context_.usage.on_served(read.connection, "read", read.since);
  context_.reply(read.connection, read.request, response);
}

void LongReads::on_connection_closed(ConnectionId connection) {
  std::erase_if(reads_, [&](const auto& item) { return item.second.connection == connection; });
}

void LongReads::refuse_all(Errc code) {
  for (const auto& [token, read] : std::exchange(reads_, {})) context_.refuse(read.connection, read.request, code);
}

}  // namespace conclave::engine
