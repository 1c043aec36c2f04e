#pragma once

#include <string>
#include <vector>

#include "inventory.hpp"
#include "programs.hpp"

/// The text of the settings files in bundles.
namespace conclave::setup {

/// The common name of all members' certificates. The peer port admits no other, so a user's certificate cannot act as a member.
/// Because of the space, no user that `setup` makes can have it either.
inline constexpr const char* member_common_name = "conclave member";

[[nodiscard]] std::string bracketed(const std::string& host);
/// The string that a line of TOML gives this setting, up to its first quote; empty: none does.
[[nodiscard]] std::string value_in(const std::string& settings, const std::string& name);
[[nodiscard]] std::string with_setting(const std::string& settings, const std::string& name, const std::string& value);
/// The settings of the machine at `host`, changed to listen on `listen`.
[[nodiscard]] std::string with_listen_host(const std::string& settings, const std::string& host, const std::string& listen);
[[nodiscard]] std::string client_address(const Machine& machine);
[[nodiscard]] std::string member_settings(const Inventory& inventory, const std::string& name);
[[nodiscard]] std::string program_settings(const Program& program, const Machine& machine);
/// `prefix` precedes the names of the files. Root logs in with a password, and all others with a certificate.
[[nodiscard]] std::string connection_settings(const Inventory& inventory, const std::string& user, const std::string& prefix = {});

struct Merged {
  std::string text;
  std::vector<std::string> differing;  ///< the settings, other than `members`, that had another value than the wanted one
};
/// Adds the missing NAME=VALUE lines of `wanted` to `existing`. A setting that both have keeps its existing value, except for
/// `members` and with `replace`.
[[nodiscard]] Merged merge_settings(const std::string& existing, const std::string& wanted, bool replace);

}  // namespace conclave::setup
