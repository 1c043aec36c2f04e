#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "conclave/base/result.hpp"
#include "conclave/base/time.hpp"
#include "conclave/http_core/grpc_status.hpp"
#include "conclave/http/exchange.hpp"

namespace conclave::grpc {

/// One call of a method: messages come, messages go, a status ends it. A message is the bytes of one protobuf message; what is in
/// it is the handler's business.
///
/// Handlers get a call as a shared_ptr and keep it until they have finished it; if the last one goes before that, the client gets
/// INTERNAL. A call is over when it was finished, or when the client cancelled it, its deadline passed or the connection broke.
/// Then everything here does nothing more, and a pending read fails. All of it happens on the thread of the server; `then` may be
/// called within the call that takes it.
class Call : public std::enable_shared_from_this<Call> {
 public:
  /// A message; nothing after the last one, when the client has ended its half; an error when the call is over.
  using Incoming = Result<std::optional<std::string>>;

  virtual ~Call() = default;
  Call() = default;
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;

  /// "/etcdserverpb.KV/Range".
  [[nodiscard]] virtual const std::string& method() const = 0;
  /// Who calls; `common_name` is that of the client's certificate.
  [[nodiscard]] virtual const http::Remote& remote() const = 0;
  /// The first value of that name (in lower case), as it came; null if there is none.
  [[nodiscard]] virtual const std::string* metadata(std::string_view name) const = 0;
  /// What the client gives the call from its begin to its end. The call is ended then; handlers need not watch it.
  [[nodiscard]] virtual std::optional<Duration> timeout() const = 0;

  /// The next request message. One read at a time. What nobody reads holds up the client and costs a bounded window.
  /// Only for methods whose clients send many: the others get their message with the call.
  virtual void read(std::function<void(Incoming)> then) = 0;

  /// One answer, on its way at once. False if the call is over. A message of any size is taken while fewer than
  /// http::Limits::queued_bytes_max wait for the client; beyond that the call ends, and the client reads RESOURCE_EXHAUSTED. So
  /// whoever writes many waits for when_queued_below() in between.
  virtual bool write(std::string_view message) = 0;
  /// The end. Nothing happens if the call is over.
  virtual void finish(const Status& status) = 0;
  /// One last answer and OK.
  virtual void reply(std::string_view message) = 0;

  /// Bytes that the client has not taken yet.
  [[nodiscard]] virtual std::size_t queued_bytes() const = 0;
  /// Calls `then` once, as soon as fewer than `bytes` wait; also when the call is over.
  virtual void when_queued_below(std::size_t bytes, std::function<void()> then) = 0;

  /// Called once when the call is over without having been finished; at once if it is. A client that only ended its half is not
  /// gone.
  virtual void on_gone(std::function<void()> then) = 0;
  [[nodiscard]] virtual bool over() const = 0;
};

using CallPtr = std::shared_ptr<Call>;

}  // namespace conclave::grpc
