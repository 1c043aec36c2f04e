#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "conclave/base/log_sink.hpp"
#include "conclave/base/result.hpp"
#include "conclave/http/counters.hpp"
#include "conclave/http/exchange.hpp"
#include "conclave/http/options.hpp"

namespace asio {
class io_context;
}

namespace conclave::http {

/// A server of HTTP/1.1, and if wanted of HTTP/2, on a port of its own. Lives on the one thread that runs the io_context; nothing
/// here is called from another. Requests of one connection of HTTP/1.1 are handled one after the other, those of HTTP/2 all at
/// once.
class Server {
 public:
  /// Binds the ports, loads the certificates and accepts as soon as the io_context runs. `io` and `log` outlive the server.
  [[nodiscard]] static Result<std::unique_ptr<Server>> open(asio::io_context& io, Options options, Handler handler, LogSink& log);
  /// Closes everything at once.
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  /// A further server, on the thread of `io`, for a share of the connections that this one accepts: each goes to the server that
  /// has the fewest. The limit on connections holds for all together; each has its own counters and is stopped by itself. Call it
  /// before either io_context runs, and destroy this server first.
  [[nodiscard]] std::unique_ptr<Server> add_thread(asio::io_context& io, Handler handler);

  /// Of the first address.
  [[nodiscard]] std::uint16_t port() const;
  [[nodiscard]] const Counters& counters() const;
  /// Whether Limits::connections_max is reached. Any thread may ask the server that accepts.
  [[nodiscard]] bool is_at_limit() const;

  /// Changes that limit for this thread.
  void set_body_bytes_max(std::size_t bytes);

  /// Accepts nobody more, closes idle connections, lets replies be finished for at most `patience`, then closes the rest and calls
  /// `then`.
  void stop(Duration patience, std::function<void()> then);

 private:
  struct Parts;
  explicit Server(std::shared_ptr<Parts> parts);
  std::shared_ptr<Parts> parts_;
};

}  // namespace conclave::http
