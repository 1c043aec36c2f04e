#include "metrics_port.hpp"

#include <pthread.h>

#include <asio/executor_work_guard.hpp>
#include <asio/post.hpp>
#include <utility>

#include "conclave/base/address.hpp"
#include "conclave/http/hand_over.hpp"
#include "conclave/monitoring/pages.hpp"
#include "settings.hpp"

namespace conclave::app {
namespace {

/// Enough for probes and several scrapers. They come out of the descriptors that a member keeps for itself (descriptors.cpp).
constexpr std::size_t metrics_connections_max = 48;
constexpr std::size_t metrics_turned_away_max = 4;

}  // namespace

Result<std::unique_ptr<MetricsPort>> MetricsPort::open(const std::string& address, const std::vector<std::string>& more,
                                                       LogSink& log) {
  const auto parsed = parse_address(address, true);
  if (!parsed.has_value()) return fail(parsed.error());
  http::Options options;
  options.host = parsed->host;
  options.port = parsed->port;
  options.more = http_addresses(more, true);
  options.limits.connections_max = metrics_connections_max;
  options.limits.evicts_idle = true;
  options.limits.turned_away_max = metrics_turned_away_max;
  std::unique_ptr<MetricsPort> port(new MetricsPort());
  port->not_running("this member is starting: it waits for other members or restores a backup; see its log");
  auto server = http::Server::open(
      *port->io_, std::move(options), [self = port.get()](const http::ExchangePtr& exchange) { self->serve(exchange); }, log);
  if (!server.has_value()) return fail(server.error().code, "--listen-metrics: " + server.error().context);
  port->server_ = std::move(*server);
  port->port_ = port->server_->port();
  port->thread_ = std::thread([io = port->io_] {
    ::pthread_setname_np(::pthread_self(), "metrics");
    const auto work = asio::make_work_guard(*io);
    io->run();
  });
  return port;
}

MetricsPort::~MetricsPort() {
  if (!thread_.joinable()) return;
  io_->stop();
  thread_.join();
  server_.reset();
  // Queued work holds requests that hold the io_context, so it would never be freed.
  io_->restart();
  io_->poll();
}

void MetricsPort::running(asio::io_context& loop, http::Router pages) {
  const std::scoped_lock lock(mutex_);
  pages_ = std::make_shared<const http::Router>(std::move(pages));
  loop_ = &loop;
}

void MetricsPort::not_running(const std::string& reason) {
  auto pages = std::make_shared<http::Router>();
  monitoring::add_pages_without_engine(*pages, reason);
  const std::scoped_lock lock(mutex_);
  pages_ = std::move(pages);
  loop_ = nullptr;
}

void MetricsPort::run_aside(std::function<void()> work) { asio::post(*io_, std::move(work)); }

void MetricsPort::serve(const http::ExchangePtr& exchange) {
  std::unique_lock lock(mutex_);
  const std::shared_ptr<const http::Router> pages = pages_;
  // The lock keeps the loop from being destroyed while the request is queued there.
  if (loop_ != nullptr) return http::hand_over(exchange, io_, *loop_, [pages](const http::ExchangePtr& twin) { (*pages)(twin); });
  lock.unlock();
  (*pages)(exchange);
}

}  // namespace conclave::app
