#include <cstdio>
#include <memory>
#include <random>

#include "commands.hpp"
#include "print.hpp"

namespace conclave::ctl {
namespace {

/// The longest that a lease lasts; what belongs to a meeting place goes with it.
constexpr std::chrono::hours meeting_ttl{24};

std::string draw_token() {
  constexpr std::string_view digits = "0123456789abcdef";
  std::random_device device;
  std::string token;
  for (int i = 0; i < 32; ++i) token += digits[device() % digits.size()];
  return token;
}

int run_discovery_new(Session& session, std::uint32_t size) {
  const auto lease = session.client().lease_grant(meeting_ttl, {.owner = "discovery"}, {}, session.call());
  if (!lease) return report(lease.error());
  const std::string token = draw_token();
  const auto made =
      session.client().put("/conclave/discovery/" + token + "/size", std::to_string(size), {.lease = lease->id}, session.call());
  if (!made) return report(made.error());
  const std::string url = "conclave://" + session.flags().endpoints + "/" + token;
  if (session.json())
    print_json({{"url", url}, {"size", size}});
  else
    std::puts(url.c_str());
  return exit_ok;
}

}  // namespace

void add_discovery(CLI::App& app, Run& run) {
  CLI::App* discovery = app.add_subcommand("discovery", "A place where the members of a new cluster find each other");
  discovery->require_subcommand(1);
  auto size = std::make_shared<std::uint32_t>(0);
  CLI::App* make = discovery->add_subcommand("new", "Make one in this cluster, for a day, and print its URL");
  make->add_option("--size", *size, "how many members the new cluster has")->required()->check(CLI::Range(1, 9));
  make->callback([size, &run] { run = [size](Session& session) { return run_discovery_new(session, *size); }; });
}

}  // namespace conclave::ctl
