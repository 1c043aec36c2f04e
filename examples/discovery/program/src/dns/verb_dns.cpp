#include <asio/io_context.hpp>
#include <asio/signal_set.hpp>
#include <csignal>
#include <functional>
#include <memory>

#include "command_line.hpp"
#include "conclave/base/address.hpp"
#include "conclave/client.hpp"
#include "conclave/discovery_core/dns_zone.hpp"
#include "conclave/discovery_core/services.hpp"
#include "conclave/http/metrics.hpp"
#include "conclave/posix/queued_output.hpp"
#include "dns_server.hpp"
#include "dns_service.hpp"
#include "metrics_server.hpp"
#include "skydns/skydns_mirror.hpp"

namespace conclave::discovery {
namespace {

struct DnsFlags {
  std::string listen = "127.0.0.1:53";
  std::string zone = "conclave.";
  std::vector<std::string> own_addresses;
  std::vector<std::string> upstream;
  bool refuse_others = false;
  milliseconds ttl{2000};
  milliseconds negative_ttl{1000};
  GracePeriods grace = default_grace;
  std::uint64_t rate = 1000;
  std::string metrics;
  std::string skydns_prefix;
};

Result<Address> parse_flag_address(const std::string& flag, const std::string& text) {
  auto parsed = parse_address(text, true);
  if (!parsed) return fail(Errc::invalid_argument, flag + ": '" + text + "' is not ADDRESS:PORT: " + parsed.error().context);
  return parsed;
}

/// The addresses of this server's name: --own-address, or else the listen address.
Result<std::vector<std::string>> own_addresses(const DnsFlags& flags, const std::string& host) {
  std::vector<std::string> own;
  for (const std::string& text : flags.own_addresses) {
    own.push_back(address_bytes(text));
    if (own.back().empty()) return fail(Errc::invalid_argument, "--own-address: '" + text + "' is not an IP address");
  }
  const bool is_any = host == "0.0.0.0" || host == "::";
  if (own.empty() && !is_any) own.push_back(address_bytes(host));
  return own;
}

Result<std::vector<asio::ip::udp::endpoint>> resolvers_from(const std::vector<std::string>& texts) {
  constexpr std::uint16_t default_port = 53;
  std::vector<asio::ip::udp::endpoint> resolvers;
  for (const std::string& text : texts) {
    std::error_code error;
    auto address = asio::ip::make_address(text, error);
    std::uint16_t port = default_port;
    if (error) {
      const auto parsed = parse_flag_address("--upstream", text);
      if (parsed) address = asio::ip::make_address(parsed->host, error);
      if (!parsed || error) return fail(Errc::invalid_argument, "--upstream: '" + text + "' is neither ADDRESS nor ADDRESS:PORT");
      port = parsed->port;
    }
    resolvers.emplace_back(address, port);
  }
  return resolvers;
}

void fill(http::MetricsPage& page, const DnsCounts& counts, const UpstreamCounts& upstream) {
  const auto count = [&page](const char* name, const char* help, std::uint64_t value, const char* label, const char* which) {
    page.counter(name, help, static_cast<double>(value), {{label, which}});
  };
  constexpr const char* queries = "Queries received";
  count("conclave_discovery_dns_queries_total", queries, counts.udp, "over", "udp");
  count("conclave_discovery_dns_queries_total", queries, counts.tcp, "over", "tcp");
  constexpr const char* limited = "Rate-limited queries, by the reply that they got";
  count("conclave_discovery_dns_limited_total", limited, counts.truncated_for_rate, "reply", "truncated");
  count("conclave_discovery_dns_limited_total", limited, counts.ignored_for_rate, "reply", "none");
  constexpr const char* outside = "Queries outside the zone: answered from the cache, forwarded (asked), or failed";
  count("conclave_discovery_dns_upstream_total", outside, upstream.hits, "result", "cached");
  count("conclave_discovery_dns_upstream_total", outside, upstream.misses, "result", "asked");
  count("conclave_discovery_dns_upstream_total", outside, upstream.failures, "result", "failed");
}

Result<DnsTtls> ttls_of(const DnsFlags& flags) {
  for (const milliseconds ttl : {flags.ttl, flags.negative_ttl})
    if (ttl.count() % 1000 != 0 || ttl.count() / 1000 > UINT32_MAX)
      return fail(Errc::invalid_argument, "--ttl and --negative-ttl must be whole seconds, at most 4294967295");
  return DnsTtls{static_cast<std::uint32_t>(flags.ttl.count() / 1000),
                 static_cast<std::uint32_t>(flags.negative_ttl.count() / 1000)};
}

/// The key prefix of the skydns mirror; empty if there is no mirror.
Result<std::string> skydns_root_of(const DnsFlags& flags) {
  if (flags.skydns_prefix.empty()) return std::string();
  std::string root = skydns_root(flags.skydns_prefix, labels_from(flags.zone));
  if (root.starts_with("/conclave/"))
    return fail(Errc::invalid_argument, "--skydns-prefix: '" + flags.skydns_prefix +
                                            "' is inside conclave's own keys; use another prefix, such as /skydns");
  return root;
}

int run_dns(const GlobalFlags& global, const DnsFlags& flags) {
  posix::queue_standard_error_of("conclave-discovery");
  const auto parsed = parse_flag_address("--listen", flags.listen);
  if (!parsed) return report(parsed.error());
  const auto own = own_addresses(flags, parsed->host);
  if (!own) return report(own.error());
  auto resolvers = resolvers_from(flags.upstream);
  if (!resolvers) return report(resolvers.error());
  const auto ttls = ttls_of(flags);
  if (!ttls) return report(ttls.error());
  const auto mirrored = skydns_root_of(flags);
  if (!mirrored) return report(mirrored.error());
  std::signal(SIGHUP, SIG_IGN);  // there is nothing to reload
  asio::io_context io(1);
  asio::signal_set signals(io, SIGTERM, SIGINT);
  signals.async_wait([&io](std::error_code, int) { io.stop(); });
  Replacements replacements(io);
  auto client = connect(global, "discovery dns", replacements.listener());
  if (!client) return report(client.error());
  Upstream upstream(io, std::move(*resolvers));
  Result<std::unique_ptr<DnsServer>> server;
  Upstream* const forwarder = flags.upstream.empty() ? nullptr : &upstream;
  DnsService service(io, *client, replacements, flags.grace, DnsZone(labels_from(flags.zone), *own), forwarder,
                     [&server] { (*server)->forget_answers(); });
  DnsServerOptions options{parsed->host, parsed->port, *ttls, flags.rate, forwarder};
  server = DnsServer::open(io, std::move(options),
                           [&service](const Labels& name, std::uint16_t type) { return service.resolve(name, type); });
  if (!server) return report(server.error());
  std::vector<std::unique_ptr<SkydnsMirror>> mirrors;
  if (!mirrored->empty())
    for (const auto layout : {skydns_for_v2, skydns_for_v3})
      mirrors.push_back(std::make_unique<SkydnsMirror>(io, *client, replacements,
                                                       SkydnsOptions{layout(*mirrored), ttls->records, flags.grace.outage}));
  const auto metrics = MetricsServer::open(io, flags.metrics, [&](http::MetricsPage& page) {
    fill(page, (*server)->counts(), upstream.counts());
    service.fill(page);
  });
  if (!metrics) return report(metrics.error());
  log_line("serving zone " + flags.zone + " on " + flags.listen);
  notify_ready();
  io.run();
  return exit_ok;
}

}  // namespace

void add_dns(CLI::App& app, Verb& verb) {
  auto* const command = app.add_subcommand("dns", "Serve the registered services over DNS");
  command->group("Daemons")->footer(
      "Examples:\n  conclave-discovery dns --listen 127.0.0.1:5353\n  dig @127.0.0.1 -p 5353 web.service.conclave. SRV");
  const auto flags = std::make_shared<DnsFlags>();
  command->add_option("--listen", flags->listen, "Address to listen on, for UDP and TCP")
      ->type_name("ADDRESS:PORT")
      ->capture_default_str();
  command->add_option("--zone", flags->zone, "DNS zone to serve")->type_name("ZONE")->capture_default_str();
  auto* const upstream = command->add_option("--upstream", flags->upstream, "Resolver for queries outside the zone; repeatable")
                             ->type_name("ADDRESS[:PORT]")
                             ->allow_extra_args(false);
  command->add_flag("--refuse-others", flags->refuse_others, "Refuse queries outside the zone (the default without --upstream)")
      ->excludes(upstream);
  command
      ->add_option("--own-address", flags->own_addresses,
                   "IP address of this server for its NS record; repeatable (default: that of --listen)")
      ->type_name("ADDRESS")
      ->allow_extra_args(false);
  command_line::add_duration(*command, "--ttl", flags->ttl, "TTL of DNS records, in whole seconds");
  command_line::add_duration(*command, "--negative-ttl", flags->negative_ttl, "TTL of negative answers, in whole seconds");
  command_line::add_duration(*command, "--restore-grace", flags->grace.restore,
                             "After the cluster was replaced, keep what the new one lacks for this long");
  command_line::add_duration(*command, "--outage-grace", flags->grace.outage,
                             "Keep the instances of agents that vanish together for at most this long");
  command->add_option("--rate", flags->rate, "Maximum UDP answers per second for each client; 0 means no limit")
      ->capture_default_str();
  command->add_option("--metrics", flags->metrics, "Serve Prometheus metrics at /metrics on this address (default: off)")
      ->type_name("HOST:PORT");
  command
      ->add_option("--skydns-prefix", flags->skydns_prefix,
                   "Also publish the services for skydns and CoreDNS under this key prefix, such as /skydns")
      ->type_name("PREFIX");
  command->callback([flags, &verb] { verb = [flags](const GlobalFlags& global) { return run_dns(global, *flags); }; });
}

}  // namespace conclave::discovery
