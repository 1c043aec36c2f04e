#pragma once

#include <asio/io_context.hpp>
#include <functional>
#include <memory>

#include "conclave/client.hpp"
#include "conclave/discovery_core/dns_zone.hpp"
#include "conclave/http/metrics.hpp"
#include "conclave/recipes/cached_view.hpp"

namespace conclave::discovery {

/// Answers from a zone in memory, which a view of the store fills. Everything but the view lives on the io_context's thread.
class DnsService {
 public:
  /// `changed` is called whenever answers may be others than before.
  DnsService(asio::io_context& io, Client& client, DnsZone zone, std::function<void()> changed);

  [[nodiscard]] DnsAnswer resolve(const Labels& name, std::uint16_t type);
  void fill(http::MetricsPage& page) const;

 private:
  void take(const recipes::ViewStep& step);

  DnsZone zone_;
  Prng random_;
  std::function<void()> changed_;
  bool is_known_ = false;
  std::unique_ptr<recipes::CachedView> view_;
};

}  // namespace conclave::discovery
