#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "conclave/discovery_core/services.hpp"
#include "mustache.hpp"

/// The data that templates see; the README describes it.
namespace conclave::discovery::templates {

using Settings = std::map<std::string, std::string>;

struct ResolvedHost {
  std::set<std::string> addresses;  ///< sorted, so that a name server's rotation does not change the file
  std::string error;                ///< the reason if there is no usable address
  bool operator==(const ResolvedHost&) const = default;
};

struct TemplateData {
  Services services;
  std::map<std::string, std::string> keys;    ///< by name below the prefix of --keys
  Settings settings;                          ///< from the command line
  std::map<std::string, ResolvedHost> hosts;  ///< for `resolved`
  std::set<InstanceName> kept{};              ///< those of `services` that are kept through an outage
};

/// The host names that a template with `resolved` needs in TemplateData::hosts.
[[nodiscard]] std::set<std::string> host_names_in(const Services& services);

/// Builds only the parts that `page` names. Appends a line to `notes` for each service, instance or label that these leave out
/// although it should get traffic.
[[nodiscard]] mustache::Value value_for(const mustache::Template& page, const TemplateData& data, std::vector<std::string>& notes);

}  // namespace conclave::discovery::templates
