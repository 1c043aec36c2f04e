#include "json_caller.hpp"

#include <utility>

#include "conclave/gateway_core/message_json.hpp"

namespace conclave::gateway {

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

void JsonCaller::refuse(const ApiError& why) { reply(static_cast<int>(http_status(why.code)), error_body(why)); }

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
