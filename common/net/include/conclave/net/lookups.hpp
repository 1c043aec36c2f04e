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

/// Finds the addresses of hosts. The system's lookup blocks and cannot be called off, so each name has a thread of its own while it
/// is looked up: a name whose servers do not answer delays neither other names nor the end of the program. Who asks for a name that
/// is being looked up shares that lookup. Literal addresses need none.
///
/// Everything happens on the io_context's thread, which has work to do while somebody waits.
class Lookups {
 public:
  using Endpoints = std::vector<asio::ip::tcp::endpoint>;
  using Done = std::function<void(Result<Endpoints>)>;
  using Ticket = std::uint64_t;

  explicit Lookups(asio::io_context& io);
  /// Nobody is told any more; threads that still wait for the system end by themselves and touch nothing of this.
  ~Lookups();
  Lookups(const Lookups&) = delete;
  Lookups& operator=(const Lookups&) = delete;

  /// `done` is called once, later. Errors: not_sent, with the system's reason.
  Ticket find(const std::string& host, std::uint16_t port, Done done);
  /// `done` of this call will not be called. What the lookup finds is kept for a moment for who asks next. An old ticket is
  /// ignored.
  void forget(Ticket ticket);

 private:
  struct Parts;
  std::shared_ptr<Parts> parts_;
};

}  // namespace conclave::net
