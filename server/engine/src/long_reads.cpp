#include "long_reads.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace conclave::engine {
namespace {

constexpr std::size_t steps_per_pass = 4;
constexpr unsigned restarts_max = 3;
/// A read that has loaded less than this share of Config::loaded_bytes_max never waits for memory.
constexpr std::size_t small_share = 32;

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

void LongReads::begin(ConnectionId connection, RequestId request, ReadRequest read) {
  const auto position = reads_.emplace(next_token_++, Read{connection, request, std::move(read)}).first;
  start(position->second);
  can_go_on_ = true;
  finish_if_done(position);
}

void LongReads::start(Read& read) {
  const auto* range = std::get_if<mvcc::RangeOp>(&read.asked.query);
  const mvcc::Op op = range != nullptr ? mvcc::Op{*range} : mvcc::Op{std::get<mvcc::TxnOp>(read.asked.query)};
  mvcc::SliceLimits limits{context_.config.slice_keys};
  if (read.asked.streamed) limits.whole_bytes_max = context_.config.machine.limits.streamed_bytes_max;
  read.sliced.emplace(op, *context_.machine, limits, counts_);
}

void LongReads::step() {
  can_go_on_ = false;
  if (reads_.empty() && sent_.empty()) return;
  sent_.remove_if([](const Sent& sent) { return sent.response.expired(); });
  std::size_t in_responses = 0;
  for (const Sent& sent : sent_) in_responses += sent.loaded_bytes;
  std::size_t loaded = in_responses;
  for (const auto& [token, read] : reads_) loaded += read.sliced->loaded_bytes();

  const std::size_t budget = context_.config.loaded_bytes_max;
  bool oldest_may_load = in_responses < budget;  // so that a read which alone exceeds the budget still ends
  std::vector<std::uint64_t> ready;
  for (const auto& [token, read] : reads_) {
    const bool is_large = read.sliced->loaded_bytes() >= budget / small_share;
    const bool may_load = !is_large || std::exchange(oldest_may_load, false) || loaded < budget;
    if (may_load && !read.overlay_at) ready.push_back(token);
  }
  std::ranges::rotate(ready, std::ranges::upper_bound(ready, served_last_));
  can_go_on_ = ready.size() > steps_per_pass;
  ready.resize(std::min(ready.size(), steps_per_pass));
  for (const std::uint64_t token : ready) {
    served_last_ = token;
    step(reads_.find(token));
  }
}

void LongReads::step(Position position) {
  Read& read = position->second;
  if (std::optional<mvcc::OverlayQuery> query = read.sliced->step(*context_.machine)) {
    read.overlay_at = query->at;
    return context_.ports.state.read_overlay(position->first, std::move(*query));
  }
  can_go_on_ = can_go_on_ || !read.sliced->result();
  finish_if_done(position);
}

void LongReads::on_overlay(OverlayRead read) {
  const auto position = reads_.find(read.token);
  if (position == reads_.end()) return;
  mvcc::SlicedRead& sliced = *position->second.sliced;
  const Revision at = *std::exchange(position->second.overlay_at, std::nullopt);
  if (read.compacted) return finish(position, fail(Errc::compacted, "revision " + to_string(at)), at == sliced.revision());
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
    if (context_.machine->guards_hold(read.asked.guards)) {
      start(read);
      can_go_on_ = true;
      return;
    }
    result = fail(Errc::fenced, "a guard of the read failed: the lock or leadership was lost");
  }
  const auto done = reads_.extract(position);
  if (auto may = may_read(context_, read.connection, read.asked); !may) result = fail(std::move(may.error()));
  if (!result) return context_.refuse(read.connection, read.request, result.error().code, result.error().context);
  mvcc::ResponseBody body =
      std::visit([](auto&& each) { return mvcc::ResponseBody(std::forward<decltype(each)>(each)); }, std::move(result->body));
  const auto response = std::make_shared<const mvcc::Response>(mvcc::Response{read.sliced->revision(), std::move(body)});
  if (read.sliced->loaded_bytes() != 0) sent_.push_back({response, read.sliced->loaded_bytes()});
  context_.reply(read.connection, read.request, response);
}

void LongReads::on_connection_closed(ConnectionId connection) {
  std::erase_if(reads_, [&](const auto& item) { return item.second.connection == connection; });
}

void LongReads::refuse_all(Errc code) {
  for (const auto& [token, read] : std::exchange(reads_, {})) context_.refuse(read.connection, read.request, code);
}

}  // namespace conclave::engine
