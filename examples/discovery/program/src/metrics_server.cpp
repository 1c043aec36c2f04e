#include "metrics_server.hpp"

#include "conclave/base/address.hpp"

namespace conclave::discovery {

Result<std::unique_ptr<MetricsServer>> MetricsServer::open(asio::io_context& io, const std::string& address, Fill fill) {
  if (address.empty()) return std::unique_ptr<MetricsServer>();
  const auto parsed = parse_address(address, true);
  if (!parsed) return fail(Errc::invalid_argument, "--metrics: '" + address + "' is not ADDRESS:PORT: " + parsed.error().context);
  auto metrics = std::make_unique<MetricsServer>();
  metrics->router_.add("GET", "/metrics", [fill = std::move(fill)](const http::ExchangePtr& exchange) {
    http::MetricsPage page;
    page.process();
    fill(page);
    exchange->reply(page.reply());
  });
  http::Options options;
  options.host = parsed->host;
  options.port = parsed->port;
  options.limits.connections_max = 64;
  auto server = http::Server::open(
      io, options, [&router = metrics->router_](const http::ExchangePtr& exchange) { router(exchange); }, metrics->log_);
  if (!server) return fail(server.error());
  metrics->server_ = std::move(*server);
  return metrics;
}

}  // namespace conclave::discovery
