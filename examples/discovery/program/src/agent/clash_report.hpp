#pragma once

#include <asio/awaitable.hpp>
#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <memory>
#include <string>

#include "conclave/client.hpp"
#include "conclave/discovery_core/services.hpp"

namespace conclave::discovery {

/// Keeps a key below clashes_prefix, on a lease of its own, from start() until end(). Lives on the io_context's thread.
class ClashReport {
 public:
  using Ptr = std::shared_ptr<ClashReport>;
  ClashReport(asio::io_context& io, Client& client, InstanceName name, recipes::core::ServiceRecord record);

  static void start(const Ptr& self, std::chrono::milliseconds ttl);
  /// Removes the key. If that fails, the key expires with its lease.
  static asio::awaitable<void> end(Ptr self);

  [[nodiscard]] const recipes::core::ServiceRecord& record() const { return record_; }

 private:
  static asio::awaitable<void> keep(Ptr self, std::chrono::milliseconds ttl);
  [[nodiscard]] asio::awaitable<Result<void>> write(std::chrono::milliseconds ttl);
  [[nodiscard]] asio::awaitable<void> renew();
  [[nodiscard]] asio::awaitable<void> revoke();

  Client& client_;
  InstanceName name_;
  recipes::core::ServiceRecord record_;
  asio::steady_timer timer_;
  LeaseId lease_{};  ///< zero while the key is not stored
  bool has_ended_ = false;
};

}  // namespace conclave::discovery
