#include "conclave/http/metrics_port.hpp"

#include <asio/io_context.hpp>
#include <thread>
#include <utility>

#include "conclave/base/address.hpp"
#include "conclave/base/log_sink.hpp"
#include "conclave/http/router.hpp"
#include "conclave/http/server.hpp"

namespace conclave::http {

struct MetricsPort::Parts {
  asio::io_context io{1};
  NullLogSink log;
  Router router;
  std::unique_ptr<Server> server;
  std::uint16_t port = 0;
  std::thread thread;
};

MetricsPort::MetricsPort(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}

Result<std::unique_ptr<MetricsPort>> MetricsPort::open(const std::string& address, Fill fill, std::string server_prefix) {
  const auto parsed = parse_address(address, true);
  if (!parsed) return fail(Errc::invalid_argument, "--metrics: '" + address + "' is not HOST:PORT: " + parsed.error().context);
  Options options;
  options.host = parsed->host;
  options.port = parsed->port;
  options.limits.connections_max = 64;
  options.limits.evicts_idle = true;
  auto parts = std::make_unique<Parts>();
  parts->router.add(
      "GET", "/metrics",
      [fill = std::move(fill), prefix = std::move(server_prefix), &server = parts->server](const ExchangePtr& exchange) {
        MetricsPage page;
        page.process();
        if (!prefix.empty()) page.server(prefix, server->counters());
        fill(page);
        exchange->reply(page.reply());
      });
  auto server =
      Server::open(parts->io, options, [&router = parts->router](const ExchangePtr& exchange) { router(exchange); }, parts->log);
  if (!server) return fail(server.error().code, "--metrics: " + server.error().context);
  parts->server = std::move(*server);
  parts->port = parts->server->port();
  parts->thread = std::thread([&io = parts->io] { io.run(); });
  return std::unique_ptr<MetricsPort>(new MetricsPort(std::move(parts)));
}

MetricsPort::~MetricsPort() {
  parts_->io.stop();
  parts_->thread.join();
}

std::uint16_t MetricsPort::port() const { return parts_->port; }

}  // namespace conclave::http
