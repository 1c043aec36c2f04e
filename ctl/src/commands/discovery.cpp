#include <absl/strings/str_join.h>

#include <cstdio>
#include <memory>
#include <random>

#include "commands.hpp"
#include "conclave/base/hex.hpp"
#include "print.hpp"

namespace conclave::ctl {
namespace {

/// All keys of a discovery URL are attached to one lease with this TTL.
constexpr std::chrono::hours discovery_ttl{24};

std::string random_token() {
  std::random_device device;
  std::string bytes(16, '\0');
  for (char& byte : bytes) byte = static_cast<char>(device());
  return to_hex(bytes);
}

int run_discovery_new(Session& session, std::uint32_t size) {
  const auto lease = session.client().lease_grant(discovery_ttl, {.owner = "discovery"}, {}, session.call());
  if (!lease) return report(lease.error());
  const std::string token = random_token();
  const auto made =
      session.client().put("/conclave/discovery/" + token + "/size", std::to_string(size), {.lease = lease->id}, session.call());
  if (!made) return report(made.error());
  const std::string url = "conclave://" + absl::StrJoin(session.endpoints(), ",") + "/" + token;
  if (session.json())
    print_json({{"url", url}, {"size", size}});
  else
    std::puts(url.c_str());
  return exit_ok;
}

}  // namespace

void add_discovery(CLI::App& app, Run& run) {
  CLI::App* discovery = app.add_subcommand("discovery", "Bootstrap a new cluster through a discovery URL");
  discovery->require_subcommand(1);
  auto size = std::make_shared<std::uint32_t>(0);
  CLI::App* make = discovery->add_subcommand("new", "Create a discovery URL, valid for 24 hours, for 'conclaved --discovery'");
  make->add_option("--size", *size, "Number of members of the new cluster, 1 to 9")->required()->check(CLI::Range(1, 9));
  make->callback([size, &run] { run = [size](Session& session) { return run_discovery_new(session, *size); }; });
}

}  // namespace conclave::ctl
