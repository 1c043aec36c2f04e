#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

#include "conclave/http/exchange.hpp"

namespace conclave::http {

/// The transport of an Exchange, which documents these methods. An HTTP/1.1 connection carries one exchange after another and
/// ignores calls for earlier ones; an HTTP/2 stream carries a single exchange.
class Carrier {
 public:
  virtual ~Carrier() = default;

  virtual void read(const Exchange& exchange, bool whole, std::function<void(Result<std::string>)> then) = 0;
  virtual void reply(const Exchange& exchange, Reply reply) = 0;
  virtual void refuse(const Exchange& exchange, const Refusal& refusal, Fields fields) = 0;
  virtual void begin(const Exchange& exchange, int status, Fields fields) = 0;
  [[nodiscard]] virtual bool write(const Exchange& exchange, std::string_view text) = 0;
  [[nodiscard]] virtual bool write_deferred(const Exchange& exchange, std::size_t bytes, NextPiece next) = 0;
  virtual void drop_deferred() = 0;
  virtual void finish(const Exchange& exchange, std::string_view text, const Fields& trailers) = 0;
  virtual void abort() = 0;
  /// The last owner of the exchange is gone.
  virtual void dropped(const Exchange& exchange, bool begun, bool finished) = 0;
  virtual void when_queued_below(std::size_t bytes, std::function<void()> then) = 0;
  [[nodiscard]] virtual std::size_t queued_bytes() const = 0;

 protected:
  static Refusal no_memory_for_body() { return {503, "no_memory", "too many large requests are arriving at once; retry later"}; }
  static void notify_gone(Exchange& exchange) { exchange.client_gone(); }
  static void mark_answered(Exchange& exchange) { exchange.answered(); }
};

}  // namespace conclave::http
