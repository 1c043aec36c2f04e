#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "files.hpp"

/// The two records of `conclavectl setup`: cluster.json in the setup directory, and bundle.json in each bundle.
namespace conclave::setup {

struct Machine {
  std::string host;
  std::set<std::string> programs;
  [[nodiscard]] bool is_member() const { return programs.contains("member"); }
};

struct Issued {
  std::string holder;  ///< the machine or user
  std::string common_name;
  std::string host;
  int authority = 0;
  std::int64_t revoked_at = 0;  ///< Unix time; zero: not revoked
};

/// Everything about a cluster but its secrets. The bundles follow from it.
struct Inventory {
  std::string id;      ///< random; tells the bundles of two clusters apart
  int generation = 0;  ///< grows with each change; zero until the secrets exist
  std::string backup_to, backup_endpoint;
  int days = 365;
  std::map<std::string, Machine> machines;
  std::set<std::string> users;
  std::map<std::string, Issued> certificates;  ///< all that were ever issued, by serial number
  std::string revocation_list;                 ///< PEM; empty: it must be signed again
  int ca_steps = 0;                            ///< how many steps of `new-ca` were taken; each new CA takes three

  [[nodiscard]] int newest_ca() const { return 1 + (ca_steps + 2) / 3; }
  [[nodiscard]] int signing_ca() const { return 1 + (ca_steps + 1) / 3; }
  [[nodiscard]] int oldest_ca() const { return 1 + ca_steps / 3; }
};

struct Manifest {
  std::string cluster;  ///< Inventory::id
  int generation = 0;
  std::string machine, host;
  std::map<std::string, std::uint32_t> files;  ///< CRC-32C by path
};
inline constexpr const char* manifest_file = "etc/conclave/bundle.json";

/// Checks names, addresses and the backup's place. Names become paths, and all of them become lines of settings.
[[nodiscard]] Result<void> validate(const Inventory& inventory);
/// Lower case, and for an IP address its shortest form without brackets.
[[nodiscard]] std::string normal_host(std::string host);

[[nodiscard]] Result<Inventory> read_inventory(const Path& file);
[[nodiscard]] Result<Manifest> read_manifest(const Path& file);
[[nodiscard]] std::string to_text(const Inventory& inventory);
[[nodiscard]] std::string to_text(const Manifest& manifest);

}  // namespace conclave::setup
