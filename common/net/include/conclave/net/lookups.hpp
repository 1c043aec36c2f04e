#pragma once

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "conclave/base/result.hpp"

namespace conclave::net {

/// Resolves host names. The system's resolver blocks and cannot be cancelled, so each name has a thread of its own while it
/// is looked up: a name whose servers do not answer delays neither other names nor the end of the program. Concurrent requests for
/// a name share one lookup. Literal addresses need none.
///
/// Everything happens on the io_context's thread, which has work to do while a caller waits.
class Lookups {
 public:
  using Endpoints = std::vector<asio::ip::tcp::endpoint>;
  using Done = std::function<void(Result<Endpoints>)>;
  using Ticket = std::uint64_t;

  explicit Lookups(asio::io_context& io);
  /// No callback runs afterwards; threads that still wait for the system end by themselves and touch nothing of this.
  ~Lookups();
  Lookups(const Lookups&) = delete;
  Lookups& operator=(const Lookups&) = delete;

  /// `done` is called once, later. Errors: not_sent, with the system's reason.
  Ticket find(const std::string& host, std::uint16_t port, Done done);
  /// `done` of this call will not be called. The result is cached briefly for the next caller. An old ticket is
  /// ignored.
  void forget(Ticket ticket);

 private:
  struct Parts;
  std::shared_ptr<Parts> parts_;
};

}  // namespace conclave::net
