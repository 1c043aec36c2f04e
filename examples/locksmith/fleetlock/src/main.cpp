#include <systemd/sd-daemon.h>

#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <asio/signal_set.hpp>
#include <asio/thread_pool.hpp>
#include <cstdio>
#include <memory>
#include <string>

#include "conclave/posix/queued_output.hpp"
#include "conclave/program/connection.hpp"
#include "conclave/program/connection_events.hpp"
#include "options.hpp"
#include "service.hpp"

namespace {

using namespace conclave;
using namespace conclave::locksmith::fleetlock;

constexpr Duration stop_patience = seconds(20);
constexpr std::size_t check_threads = 8;

/// A line on standard error for each event, which the journal of systemd takes in with its level.
class StderrLog final : public LogSink {
 public:
  [[nodiscard]] bool enabled(LogLevel level) const override { return level != LogLevel::debug; }
  void write(LogLevel level, std::string_view event, std::initializer_list<LogField> fields) override {
    std::string line = level == LogLevel::error ? "<3>" : level == LogLevel::warning ? "<4>" : "<6>";
    line += event;
    for (const LogField& field : fields) {
      line.append(" ").append(field.key).append("=");
      std::visit([&line](const auto& value) { append(line, value); }, field.value);
    }
    std::fprintf(stderr, "%s\n", line.c_str());
  }

 private:
  static void append(std::string& line, const std::string& text) {
    line += '"';
    for (const char c : text) line += static_cast<unsigned char>(c) < 0x20 || c == '"' || c == 0x7f ? '?' : c;
    line += '"';
  }
  template <class Number>
  static void append(std::string& line, Number number) {
    line += std::to_string(number);
  }
};

int complain(const Error& error) {
  program::print_error("locksmith-fleetlock", error.message());
  return 1;
}

int run(const Options& options) {
  StderrLog log;
  asio::io_context io(1);
  ClientOptions connection = options.client;
  connection.follow_restore = true;  // it holds nothing: the slots are keys
  std::weak_ptr<Service> started;  // only for the thread of `io`
  connection.on_news = [&](const ConnectionEvent& event) {
    log.info("connection", {{"event", program::connection_event_text(event)}});
    if (event.kind != ConnectionEvent::Kind::replaced) return;
    asio::post(io, [&started] {
      if (const auto running = started.lock()) running->on_cluster_replaced();
    });
  };
  auto client = Client::open(std::move(connection));
  if (!client) return complain(client.error());
  asio::thread_pool workers(check_threads);
  const auto service = std::make_shared<Service>(io, workers, *client, options, log);
  started = service;
  http::Router router;
  service->add_routes(router);
  auto server = http::Server::open(
      io, options.http, [&router](const http::ExchangePtr& exchange) { router(exchange); }, log);
  if (!server) return complain(server.error());
  service->show_server(**server);
  http::Router metrics_router;
  service->add_metrics_route(metrics_router);
  Result<std::unique_ptr<http::Server>> metrics_server;
  if (options.metrics) metrics_server = http::Server::open(io, *options.metrics, metrics_router, log);
  if (!metrics_server) return complain(metrics_server.error());

  asio::signal_set signals(io, SIGTERM, SIGINT);
  signals.async_wait([&](std::error_code failed, int) {
    if (failed) return;
    (void)sd_notify(0, "STOPPING=1");
    (*server)->stop(stop_patience, [&io] { io.stop(); });
  });
  log.info("listening", {{"host", options.http.host}, {"port", static_cast<std::uint64_t>((*server)->port())}});
  (void)sd_notify(0, "READY=1");
  io.run();
  workers.stop();
  workers.join();
  return 0;
}

}  // namespace

int main(int argc, char** argv) {
  const Parsed parsed = parse_options(argc, argv);
  if (!parsed.options) return parsed.exit_code;
  conclave::posix::queue_standard_error_of("locksmith-fleetlock");
  return run(*parsed.options);
}
