#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "conclave/base/result.hpp"
#include "conclave/base/time.hpp"
#include "conclave/http/exchange.hpp"
#include "conclave/http_core/grpc_status.hpp"

namespace conclave::grpc {

/// One gRPC call: request messages, response messages and a final status. Messages are serialized protobuf, which only the handler
/// parses.
///
/// A handler keeps its shared_ptr until it has finished the call; if the last owner drops the call earlier, the client gets
/// INTERNAL. A call is over when it was finished or cancelled, its deadline passed, or the connection broke. After that all methods
/// do nothing, and a pending read fails. Use a call only on the server's thread. A `then` callback may run before the method
/// returns.
class Call : public std::enable_shared_from_this<Call> {
 public:
  /// A message; or nothing after the client has half-closed the stream; or an error if the call is over.
  using Incoming = Result<std::optional<std::string>>;

  virtual ~Call() = default;
  Call() = default;
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;

  /// The full method name, such as "/etcdserverpb.KV/Range".
  [[nodiscard]] virtual const std::string& method() const = 0;
  /// The client's address and the common name of its certificate.
  [[nodiscard]] virtual const http::Remote& remote() const = 0;
  /// The first value of this metadata key (in lower case), or null.
  [[nodiscard]] const std::string* metadata(std::string_view name) const { return all_metadata().find(name); }
  [[nodiscard]] virtual const http::Fields& all_metadata() const = 0;
  /// The client's timeout for the whole call. The server enforces it, so handlers need not.
  [[nodiscard]] virtual std::optional<Duration> timeout() const = 0;

  /// Reads the next request message; only one read may be pending. Unread messages use a bounded window and then block the client.
  /// This is for client-streaming methods only: the others get their message with the call.
  virtual void read(std::function<void(Incoming)> then) = 0;

  /// Sends one response message. Returns false if the call is over. A message of any size is accepted while fewer than
  /// http::Limits::queued_bytes_max bytes are queued; beyond that the call ends with RESOURCE_EXHAUSTED. A handler that writes many
  /// messages must therefore wait for when_queued_below().
  virtual bool write(std::string message) = 0;
  /// Ends the call, unless it is already over.
  virtual void finish(const Status& status) = 0;
  /// Sends a last message and the status OK.
  virtual void reply(std::string_view message) = 0;
  using NextPiece = http::NextPiece;
  /// write() with a message of `bytes` that is made as the client reads, and so does not count against that limit.
  virtual bool write_in_pieces(std::size_t bytes, NextPiece next) = 0;
  /// reply() with such a message. The call ends if the client has read nothing for 30 s.
  virtual void reply_in_pieces(std::size_t bytes, NextPiece next) = 0;

  /// Response bytes that are queued for the client.
  [[nodiscard]] virtual std::size_t queued_bytes() const = 0;
  /// Calls `then` once, when fewer than `bytes` are queued or the call is over.
  virtual void when_queued_below(std::size_t bytes, std::function<void()> then) = 0;

  /// Calls `then` once if the call ends without finish(), and at once if it is already over. A half-close by the client does not
  /// count.
  virtual void on_gone(std::function<void()> then) = 0;
  [[nodiscard]] virtual bool over() const = 0;
};

using CallPtr = std::shared_ptr<Call>;

}  // namespace conclave::grpc
