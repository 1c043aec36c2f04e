#include "json_stream.hpp"

#include "call_memory.hpp"
#include "conclave/gateway_core/message_json.hpp"
#include "conclave/gateway_core/streamed_response.hpp"
#include "timeline_header.hpp"
#include "watch_message.hpp"

namespace conclave::gateway {

void JsonStream::start(std::optional<Duration> timeout) {
  const http::Request& request = exchange_->request();
  open(context_, method_, {identity_of(request)});
  if (closing()) return;
  exchange_->on_gone([weak = weak_from_this()] {
    if (const auto self = std::static_pointer_cast<JsonStream>(weak.lock())) self->close();
  });
  if (timeout) {
    deadline_.expires_after(*timeout);
    deadline_.async_wait([weak = weak_from_this()](const std::error_code& failed) {
      const auto self = weak.lock();
      if (!failed && self != nullptr) self->fail({Code::deadline_exceeded, "context deadline exceeded"});
    });
  }
  await_idle();
  read_next();
}

void JsonStream::await_idle() {
  constexpr Duration idle_max = seconds(15);  // nginx closes a silent stream after 60 s, and Debian's HAProxy after 50 s
  idle_.expires_at(idle_since_ + idle_max);
  idle_.async_wait([weak = weak_from_this(), since = idle_since_](const std::error_code& failed) {
    const auto self = std::static_pointer_cast<JsonStream>(weak.lock());
    if (failed || self == nullptr || self->closing()) return;
    if (self->idle_since_ == since) {
      self->idle_since_ = asio::steady_timer::clock_type::now();
      if (self->exchange_->queued_bytes() == 0) self->task().on_idle();
    }
    self->await_idle();
  });
}

void JsonStream::read_next() {
  if (closing()) return;
  exchange_->read_piece([weak = weak_from_this()](const Result<std::string>& piece) {
    if (const auto self = std::static_pointer_cast<JsonStream>(weak.lock())) self->on_piece(piece);
  });
}

void JsonStream::on_piece(const Result<std::string>& piece) {
  if (closing()) return;
  if (!piece.has_value()) {
    // Before the first line, the HTTP server has sent the error. After it, abort the response so that it does not look complete.
    if (exchange_->begun() && !exchange_->finished()) exchange_->abort();
    return close();
  }
  if (piece->empty()) {
    if (splitter_.within()) return fail({Code::invalid_argument, "invalid JSON: the body ends in the middle of an object"});
    return task().complete();
  }
  Problem problem;
  const bool fits = splitter_.feed(*piece, problem);
  partial_bytes_ += piece->size();
  while (const auto object = splitter_.next()) {
    partial_bytes_ = piece->size();
    take(*object);
    if (closing()) return;
  }
  if (!fits) return fail(*problem);
  if (!splitter_.within()) partial_bytes_ = 0;
  if (!context_.memory.keep_request(partial_memory_, partial_bytes_)) return fail(no_memory_for_request());
  read_next();
}

void JsonStream::take(const std::string& object) {
  net::ClientMemory::Claim memory = context_.memory.request();  // the task charges what it keeps
  if (!context_.memory.keep_request(memory, json_request_bytes(object))) return fail(no_memory_for_request());
  Problem problem;
  const JsonDocument document = JsonDocument::parse(object, context_.settings.json, problem);
  const auto request = method_.make();
  if (!problem) read_message(document.root(problem), *request);
  if (problem) return fail(*problem);
  task().take(*request);
}

Bytes JsonStream::encode(const google::protobuf::Message& message) const {
  return context_.texts.share("{\"result\":" + to_json(message) + "}\n");
}

void JsonStream::send_encoded(const Bytes& message) {
  if (closing()) return;
  begin_line();
  if (!write_shared(*exchange_, message)) close();
}

/// The line is built whole, because its size in JSON is not known before.
void JsonStream::send_rows(google::protobuf::Message& message, const DeferredRows& rows, mvcc::ResponsePtr result) {
  constexpr std::size_t piece_bytes = std::size_t{32} << 10U;
  StreamedResponse pieces(Encoding::json, message, rows, std::move(result));
  std::string line = "{\"result\":";
  while (!pieces.done()) line.append(pieces.next(piece_bytes));
  send_encoded(context_.texts.share(std::move(line.append("}\n"))));
}

void JsonStream::send_events(const etcdserverpb::WatchResponse& rest, std::vector<codec::EventList> frames) {
  if (closing()) return;
  begin_line();
  WatchMessage line(Encoding::json, rest, std::move(frames));
  const std::size_t bytes = line.size();
  if (!exchange_->write_deferred(bytes, std::move(line))) close();
}

void JsonStream::begin_line() {
  if (!exchange_->begun()) exchange_->begin(200, fields());
  idle_since_ = asio::steady_timer::clock_type::now();
}

void JsonStream::when_taken(std::function<void()> then) { exchange_->when_queued_below(1, std::move(then)); }

void JsonStream::finish() {
  if (closing()) return;
  if (!exchange_->begun()) exchange_->begin(200, fields());
  exchange_->finish();
  close();
}

void JsonStream::fail(const ApiError& why) {
  if (closing()) return;
  const ErrorFields which = error_fields_for(exchange_->request().head);
  if (exchange_->begun()) {
    exchange_->write(stream_error_line(why, which));
    exchange_->finish();
  } else {
    exchange_->reply({static_cast<int>(http_status(why.code)), error_body(why, which), "application/json", {}});
  }
  close();
}

void JsonStream::release() {
  deadline_.cancel();
  idle_.cancel();
  if (!exchange_->finished()) exchange_->abort();
}

}  // namespace conclave::gateway
