#include <asio/io_context.hpp>
#include <asio/signal_set.hpp>
#include <csignal>

#include "conclave/base/address.hpp"
#include "conclave/base/log_sink.hpp"
#include "conclave/http/metrics.hpp"
#include "conclave/http/router.hpp"
#include "conclave/http/server.hpp"
#include "dns_server.hpp"
#include "dns_service.hpp"
#include "skydns/skydns_mirror.hpp"
#include "verbs.hpp"

namespace conclave::discovery {
namespace {

struct DnsFlags {
  std::string listen = "127.0.0.1:53";
  std::string zone = "conclave.";
  std::vector<std::string> own_addresses;
  std::vector<std::string> upstream;
  bool refuse_others = false;
  std::uint32_t ttl = 2;
  std::uint32_t negative_ttl = 1;
  std::uint64_t rate = 1000;
  std::string metrics;
  std::string skydns_prefix;
};

Result<Address> place_from(const std::string& flag, const std::string& text) {
  auto place = parse_address(text, true);
  if (!place) return fail(Errc::invalid_argument, flag + ": '" + text + "' is no ADDRESS:PORT: " + place.error().context);
  return place;
}

/// The addresses that the name of this server has: those given, or the one it listens on.
Result<std::vector<std::string>> own_addresses(const DnsFlags& flags, const std::string& host) {
  std::vector<std::string> own;
  for (const std::string& text : flags.own_addresses) {
    own.push_back(address_bytes(text));
    if (own.back().empty()) return fail(Errc::invalid_argument, "--own-address: '" + text + "' is no IP address");
  }
  const bool is_any = host == "0.0.0.0" || host == "::";
  if (own.empty() && !is_any) own.push_back(address_bytes(host));
  return own;
}

Result<std::vector<asio::ip::udp::endpoint>> resolvers_from(const std::vector<std::string>& texts) {
  constexpr std::uint16_t usual_port = 53;
  std::vector<asio::ip::udp::endpoint> resolvers;
  for (const std::string& text : texts) {
    std::error_code error;
    auto address = asio::ip::make_address(text, error);
    std::uint16_t port = usual_port;
    if (error) {
      const auto place = place_from("--upstream", text);
      if (place) address = asio::ip::make_address(place->host, error);
      if (!place || error) return fail(Errc::invalid_argument, "--upstream: '" + text + "' is neither ADDRESS nor ADDRESS:PORT");
      port = place->port;
    }
    resolvers.emplace_back(address, port);
  }
  return resolvers;
}

void fill(http::MetricsPage& page, const DnsCounts& counts, const UpstreamCounts& upstream) {
  const auto count = [&page](const char* name, const char* help, std::uint64_t value, const char* label, const char* which) {
    page.counter(name, help, static_cast<double>(value), {{label, which}});
  };
  constexpr const char* queries = "Packets and questions that came";
  count("conclave_discovery_dns_queries_total", queries, counts.udp, "over", "udp");
  count("conclave_discovery_dns_queries_total", queries, counts.tcp, "over", "tcp");
  constexpr const char* limited = "Questions of clients that asked too often, by what became of them";
  count("conclave_discovery_dns_limited_total", limited, counts.truncated_for_rate, "reply", "truncated");
  count("conclave_discovery_dns_limited_total", limited, counts.ignored_for_rate, "reply", "none");
  constexpr const char* outside = "Questions for other resolvers: answered from the cache, asked, and those that none could answer";
  count("conclave_discovery_dns_upstream_total", outside, upstream.hits, "result", "cached");
  count("conclave_discovery_dns_upstream_total", outside, upstream.misses, "result", "asked");
  count("conclave_discovery_dns_upstream_total", outside, upstream.failures, "result", "failed");
}

/// Serves /metrics; null if there is no --metrics.
Result<std::unique_ptr<http::Server>> open_metrics(asio::io_context& io, const std::string& address, http::Router& router,
                                                   LogSink& log) {
  if (address.empty()) return std::unique_ptr<http::Server>();
  const auto place = place_from("--metrics", address);
  if (!place) return fail(place.error());
  http::Options options;
  options.host = place->host;
  options.port = place->port;
  options.limits.connections_max = 64;
  return http::Server::open(
      io, options, [&router](const http::ExchangePtr& exchange) { router(exchange); }, log);
}

/// Where services are mirrored for skydns; empty if they are not.
Result<std::string> skydns_root_of(const DnsFlags& flags) {
  if (flags.skydns_prefix.empty()) return std::string();
  std::string root = skydns_root(flags.skydns_prefix, labels_from(flags.zone));
  if (root.starts_with("/conclave/"))
    return fail(Errc::invalid_argument, "--skydns-prefix: '" + flags.skydns_prefix + "' leads to conclave's own keys; try /skydns");
  return root;
}

int run_dns(const GlobalFlags& global, const DnsFlags& flags) {
  const auto place = place_from("--listen", flags.listen);
  if (!place) return report(place.error());
  const auto own = own_addresses(flags, place->host);
  if (!own) return report(own.error());
  auto resolvers = resolvers_from(flags.upstream);
  if (!resolvers) return report(resolvers.error());
  const auto mirrored = skydns_root_of(flags);
  if (!mirrored) return report(mirrored.error());
  asio::io_context io(1);
  asio::signal_set signals(io, SIGTERM, SIGINT);
  signals.async_wait([&io](std::error_code, int) { io.stop(); });
  auto client = connect(global, "discovery dns");
  if (!client) return report(client.error());
  Upstream upstream(io, std::move(*resolvers));
  Result<std::unique_ptr<DnsServer>> server;
  DnsService service(io, *client, DnsZone(labels_from(flags.zone), *own), [&server] { (*server)->forget_answers(); });
  DnsServerOptions options{
      place->host, place->port, {flags.ttl, flags.negative_ttl}, flags.rate, flags.upstream.empty() ? nullptr : &upstream};
  server = DnsServer::open(io, std::move(options),
                           [&service](const Labels& name, std::uint16_t type) { return service.resolve(name, type); });
  if (!server) return report(server.error());
  std::vector<std::unique_ptr<SkydnsMirror>> mirrors;
  if (!mirrored->empty())
    for (const auto layout : {skydns_for_v2, skydns_for_v3})
      mirrors.push_back(std::make_unique<SkydnsMirror>(io, *client, layout(*mirrored), flags.ttl));
  NullLogSink log;
  http::Router router;
  router.add("GET", "/metrics", [&](const http::ExchangePtr& exchange) {
    http::MetricsPage page;
    page.process();
    fill(page, (*server)->counts(), upstream.counts());
    service.fill(page);
    exchange->reply(page.reply());
  });
  const auto metrics = open_metrics(io, flags.metrics, router, log);
  if (!metrics) return report(metrics.error());
  say("answers for " + flags.zone + " at " + flags.listen);
  io.run();
  return exit_ok;
}

}  // namespace

void add_dns(CLI::App& app, Verb& verb) {
  auto* const command = app.add_subcommand("dns", "answers from the registered services, over UDP and TCP");
  const auto flags = std::make_shared<DnsFlags>();
  command->add_option("--listen", flags->listen, "ADDRESS:PORT")->capture_default_str();
  command->add_option("--zone", flags->zone, "the zone that it answers for")->capture_default_str();
  auto* const upstream =
      command
          ->add_option("--upstream", flags->upstream, "ADDRESS or ADDRESS:PORT of a resolver for everything else; may be repeated")
          ->allow_extra_args(false);
  command->add_flag("--refuse-others", flags->refuse_others, "refuse everything else; so it is without --upstream")
      ->excludes(upstream);
  command->add_option("--own-address", flags->own_addresses, "of this server, for NS; the one of --listen if not given")
      ->allow_extra_args(false);
  command->add_option("--ttl", flags->ttl, "seconds that answers may be kept")->capture_default_str();
  command->add_option("--negative-ttl", flags->negative_ttl, "seconds that others may remember that there is nothing")
      ->capture_default_str();
  command->add_option("--rate", flags->rate, "answers a second for each client over UDP; 0: no limit")->capture_default_str();
  command->add_option("--metrics", flags->metrics, "HOST:PORT that serves /metrics for Prometheus; nothing if it is not given");
  command->add_option("--skydns-prefix", flags->skydns_prefix,
                      "prefix of keys where programs that read skydns' find the services too, /skydns for example");
  command->callback([flags, &verb] { verb = [flags](const GlobalFlags& global) { return run_dns(global, *flags); }; });
}

}  // namespace conclave::discovery
