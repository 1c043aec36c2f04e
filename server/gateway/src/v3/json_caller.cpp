#include "json_caller.hpp"

#include <asio/post.hpp>
#include <utility>

#include "conclave/gateway_core/message_json.hpp"
#include "timeline_header.hpp"

namespace conclave::gateway {
namespace {

/// A response up to this size is sent in one piece, with its length.
constexpr std::size_t whole_bytes_max = 256 << 10;
constexpr std::size_t json_piece_bytes = 64 << 10;
constexpr Duration json_stall_max = seconds(30);

}  // namespace

void JsonCaller::set_timeout(Duration timeout) {
  deadline_.expires_after(timeout);
  deadline_.async_wait([weak = weak_from_this()](const std::error_code& failed) {
    const auto self = weak.lock();
    if (failed || self == nullptr) return;
    const auto gone = std::exchange(self->on_gone_, nullptr);
    self->refuse({Code::deadline_exceeded, "context deadline exceeded"});
    if (gone) gone();
  });
}

void JsonCaller::respond(const google::protobuf::Message& response) { reply(200, to_json(response).append("\n")); }

void JsonCaller::stream(google::protobuf::Message& response, const DeferredRows& rows, mvcc::ResponsePtr result) {
  if (exchange_->begun()) return;
  const bool is_small = mvcc::size_of(*result) <= whole_bytes_max;
  pieces_.emplace(StreamedResponse::Encoding::json, response, rows, std::move(result));
  if (is_small) {
    std::string body;
    while (!pieces_->done()) body += pieces_->next(json_piece_bytes);
    return reply(200, std::move(body.append("\n")));
  }
  exchange_->begin(200, {{"Content-Type", "application/json"}});
  write_more();
}

/// One piece for each turn of the thread, so that other clients get theirs in between.
void JsonCaller::write_more() {
  if (exchange_->gone() || exchange_->finished()) return;
  const bool taken = exchange_->write(pieces_->next(json_piece_bytes));
  deadline_.cancel();
  if (!taken) return;
  if (pieces_->done()) return exchange_->finish("\n");
  deadline_.expires_after(json_stall_max);
  deadline_.async_wait([weak = weak_from_this()](const std::error_code& failed) {
    if (const auto self = weak.lock(); !failed && self != nullptr) self->exchange_->abort();
  });
  exchange_->when_queued_below(json_piece_bytes, [self = shared_from_this()] {
    asio::post(self->deadline_.get_executor(), [self] { self->write_more(); });
  });
}

void JsonCaller::refuse(const ApiError& why) {
  reply(static_cast<int>(http_status(why.code)), error_body(why, error_fields_for(exchange_->request().head)));
}

void JsonCaller::reply(int status, std::string body) {
  deadline_.cancel();
  exchange_->reply({status, std::move(body), "application/json", {}});
}

void JsonCaller::on_gone(std::function<void()> then) {
  on_gone_ = std::move(then);
  exchange_->on_gone([weak = weak_from_this()] {
    const auto self = weak.lock();
    const auto gone = self == nullptr ? nullptr : std::exchange(self->on_gone_, nullptr);
    if (gone) gone();
  });
}

}  // namespace conclave::gateway
