#include "v2_job.hpp"

#include <utility>

#include "conclave/codec/client_codec.hpp"
#include "conclave/codec/command_codec.hpp"

namespace conclave::gateway {
namespace {

constexpr int listing_restarts_max = 3;  // after a compaction between two pages

/// The read that a request is decided on: its nodes, and the first page of a listing or else the number of nodes below the last.
mvcc::TxnOp reads_of(const v2::Request& request, const std::optional<v2::ListingScan>& scan, Keep& keep) {
  using Kind = mvcc::KeySelector::Kind;
  std::vector<mvcc::Op> ops;
  for (const std::string& path : v2::paths_to(request.path)) {
    mvcc::RangeOp node;
    node.keys = {Kind::single, keep.text(v2::node_key(path)), {}};
    ops.push_back({node});
  }
  const auto [begin, end] = v2::below(request.path);
  mvcc::RangeOp children;
  children.keys = {Kind::range, keep.text(begin), keep.text(end)};
  children.count_only = true;
  ops.push_back({scan ? scan->next_page(keep) : children});
  const std::span<mvcc::Op> kept = keep.arena.make_span<mvcc::Op>(ops.size());
  std::ranges::copy(ops, kept.begin());
  return {{}, kept, {}};
}

const mvcc::RangeResult& range_at(const mvcc::TxnResult& result, std::size_t i) {
  return std::get<mvcc::RangeResult>(result.results[i].body);
}

v2::Snapshot snapshot_of(const v2::Request& request, const mvcc::TxnResult& result, std::uint64_t revision, std::int64_t now_ms) {
  v2::Snapshot snapshot{revision, now_ms, {}, false};
  const auto paths = v2::paths_to(request.path);
  for (std::size_t i = 0; i < paths.size(); ++i) {
    const auto& rows = range_at(result, i).kvs;
    snapshot.nodes.push_back(rows.empty() ? std::nullopt : std::optional(v2::node_in(*rows.front())));
  }
  snapshot.has_children = range_at(result, paths.size()).count != 0;
  return snapshot;
}

v2::Failure write_failure(const Error& error) {
  v2::Failure failure = failure_of({error.code, error.context, {}}, 0);
  if (error.code == Errc::too_large) failure.cause += " (a v2 write stores its value twice and the previous value once)";
  return failure;
}

}  // namespace

void V2Job::start() {
  if (reads()) scan_.emplace(request_.path, request_.recursive);
  const auto make = [this, self = shared_from_this()] {
    const auto keep = std::make_shared<Keep>();
    engine::ReadRequest read;
    read.query = reads_of(request_, scan_, *keep);
    read.backing = Bytes(keep, {});
    read.streamed = true;  // a full page and the nodes above it are more than a plain response
    if (reads() && !request_.quorum) read.consistency = engine::Consistency::serializable;
    return engine::ClientBody(std::move(read));
  };
  context_.link.ask_patiently(identity_of(exchange_->request()), make,
                              [self = shared_from_this()](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
                                self->on_read(header, body);
                              });
}

void V2Job::refuse(const v2::Failure& failure) {
  stats_.count(v2::operation_of(request_), false);
  reply_failure(context_, exchange_, failure);
  end_turn();
}

void V2Job::end_turn() {
  if (stage_ == Stage::has_turn || stage_ == Stage::lost_race) queues_.leave(queue_);
}

void V2Job::on_read(const engine::ReplyHeader& header, const engine::ReplyBody& body) {
  if (const auto* refused = refused_in(body)) {
    // The others in the queue would each wait for a leader just as long, one after the other.
    if (stage_ != Stage::outside_queue && refused->code == Errc::no_leader) queues_.refuse_waiting(queue_, failure_of(*refused, 0));
    return refuse(failure_of(*refused, 0));
  }
  const mvcc::Response* response = response_in(body);
  const auto& result = std::get<mvcc::TxnResult>(response->body);
  v2::Snapshot snapshot = snapshot_of(request_, result, response->revision.value(), agreed_clock_ms(header.median_clock));
  if (!reads()) return change(std::move(snapshot));
  const auto found = v2::find(request_, snapshot);
  if (const auto* failure = std::get_if<v2::Failure>(&found)) return refuse(*failure);
  snapshot_ = std::move(snapshot);
  list(header, range_at(result, snapshot_->nodes.size()));
}

void V2Job::list(const engine::ReplyHeader& header, const mvcc::RangeResult& page) {
  const bool has_more = scan_->take(page);
  if (const std::size_t limit = context_.settings.limits.response_bytes_max; scan_->bytes() > limit)
    return refuse(failure_of({Errc::too_large, "a listing of more bytes than the limit of " + std::to_string(limit), {}}, 0));
  if (!has_more) {
    const v2::Listing listing{std::get<v2::Node>(v2::find(request_, *snapshot_)), scan_->nodes()};
    stats_.count(v2::Action::get, true);
    return exchange_->reply({200, v2::listing_json(listing, request_.recursive, snapshot_->now_ms), "application/json",
                             v2_fields(context_, header, snapshot_->revision)});
  }
  // The engine's charge for a page ends with its response, but the scan keeps the rows, even if they are overwritten meanwhile.
  if (!context_.memory.keep_for_call(scan_memory_, scan_->bytes())) return refuse(failure_of({Errc::overloaded, {}, {}}, 0));
  const auto keep = std::make_shared<Keep>();
  mvcc::RangeOp next = scan_->next_page(*keep);
  next.at = Revision(snapshot_->revision);
  context_.link.ask(identity_of(exchange_->request()), read_of(keep, next, true),
                    [this, self = shared_from_this()](const engine::ReplyHeader& next_header, const engine::ReplyBody& body) {
                      const auto* refused = refused_in(body);
                      if (refused == nullptr) return list(next_header, *range_in(body));
                      if (refused->code == Errc::compacted && listing_restarts_++ < listing_restarts_max) return start();
                      refuse(failure_of(*refused, 0));
                    });
}

/// A request whose condition fails never enters the queue, so those who compete for a lock do not delay its holder.
void V2Job::change(v2::Snapshot snapshot) {
  const auto decided = v2::decide(request_, snapshot);
  if (const auto* failure = std::get_if<v2::Failure>(&decided)) return refuse(*failure);
  if (stage_ == Stage::has_turn) return write(std::get<v2::Change>(decided), snapshot.revision);
  if (std::exchange(stage_, Stage::waiting) == Stage::lost_race) return queues_.retry(queue_);
  const Identity identity = identity_of(exchange_->request());
  queue_ = {request_.path, identity.token, identity.certificate};
  first_revision_ = snapshot.revision;
  if (queues_.enter(queue_, shared_from_this())) snapshot_ = std::move(snapshot);
}

void V2Job::on_turn() {
  const auto self = shared_from_this();  // the queue lets go of a job that ends
  stage_ = Stage::has_turn;
  if (auto snapshot = std::exchange(snapshot_, std::nullopt)) return change(std::move(*snapshot));
  start();
}

void V2Job::write(const v2::Change& change, std::uint64_t decided_at) {
  Keep keep;
  const Bytes bytes = codec::encode_command(mvcc::Op{v2::transaction(change, keep)});
  if (const std::size_t limit = context_.settings.command_bytes_max; bytes.size() > limit) {
    const std::string why = "a request of " + std::to_string(bytes.size()) + " bytes; the limit is " + std::to_string(limit);
    return refuse(write_failure({Errc::too_large, why}));
  }
  auto write = codec::decode_request(protocol::FrameKind::write, bytes, context_.settings.limits);
  if (!write.has_value()) return refuse(write_failure(write.error()));
  context_.link.ask_patiently(
      identity_of(exchange_->request()),
      [request = std::get<engine::WriteRequest>(std::move(*write))] { return engine::ClientBody(request); },
      [self = shared_from_this(), event = change.event, decided_at](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
        self->on_written(header, body, event, decided_at);
      });
}

void V2Job::on_written(const engine::ReplyHeader& header, const engine::ReplyBody& body, const v2::Event& event,
                       std::uint64_t decided_at) {
  if (const auto* refused = refused_in(body)) return refuse(failure_of(*refused, 0));
  const mvcc::Response* response = response_in(body);
  if (!std::get<mvcc::TxnResult>(response->body).succeeded) {
    // No other write came in between, so a client has created the name that this POST chose. etcd reports the same.
    if (response->revision.value() == decided_at) return refuse({105, event.node.path, decided_at});
    stage_ = Stage::lost_race;
    return start();
  }
  stats_.count(v2::operation_of(request_), true);
  const std::uint64_t index = response->revision.value();
  const v2::Event done = v2::settled(event, index);
  const bool bare = request_.no_value_on_success && request_.method != v2::Method::erase;
  const std::string text =
      bare ? "{\"action\":\"" + std::string(v2::name_of(done.action)) + "\"}\n" : v2::event_json(done, agreed_clock_ms(header.median_clock));
  exchange_->reply({static_cast<int>(v2::http_status(done)), text, "application/json", v2_fields(context_, header, index)});
  end_turn();
}

}  // namespace conclave::gateway
