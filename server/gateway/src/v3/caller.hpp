#pragma once

#include <functional>
#include <memory>

#include "conclave/gateway_core/api_error.hpp"
#include "identity.hpp"

namespace google::protobuf {
class Message;
}

namespace conclave::gateway {

/// Who asked something that has one answer, in whatever encoding. It is answered or refused once; more does nothing.
class Caller {
 public:
  virtual ~Caller() = default;
  [[nodiscard]] virtual const Identity& identity() const = 0;
  virtual void answer(const google::protobuf::Message& answer) = 0;
  virtual void refuse(const ApiError& why) = 0;
  /// `then` is called once, should the client go or give up before that. One at a time.
  virtual void on_gone(std::function<void()> then) = 0;
};
using CallerPtr = std::shared_ptr<Caller>;

}  // namespace conclave::gateway
