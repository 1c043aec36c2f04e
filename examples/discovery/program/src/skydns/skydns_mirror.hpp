#pragma once

#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <cstdint>
#include <memory>
#include <set>
#include <string>

#include "conclave/client.hpp"
#include "conclave/recipes/cached_view.hpp"
#include "skydns_layout.hpp"
#include "skydns_record.hpp"

namespace conclave::discovery {

/// Keeps what skydns reads like the registered services. Several programs may do so at once: each write holds only while the
/// instance is as it was seen. Lives on the io_context's thread.
class SkydnsMirror {
 public:
  /// `ttl`: seconds that answers may be kept.
  SkydnsMirror(asio::io_context& io, Client& client, SkydnsLayout layout, std::uint32_t ttl);

 private:
  void note(const std::vector<recipes::ViewChange>& changes);
  void settle();
  void settle(const InstanceName& name);
  void send(const InstanceName& name, Txn txn);

  asio::io_context& io_;
  Client& client_;
  SkydnsLayout layout_;
  std::uint32_t ttl_;
  std::set<InstanceName> unsettled_;  ///< what changed on either side
  std::size_t under_way_ = 0;
  std::size_t ready_ = 0;  ///< of the two views
  std::string trouble_;    ///< of the last write; empty if it had none
  asio::steady_timer retry_;
  std::unique_ptr<recipes::CachedView> services_, mirrored_;
};

}  // namespace conclave::discovery
