#pragma once

#include <map>
#include <string>

#include "conclave/base/result.hpp"
#include "conclave/discovery_core/services.hpp"

/// Renders a Mustache template with services and keys.
namespace conclave::discovery {

struct TemplateData {
  Services services;
  std::map<std::string, std::string> keys;      ///< by name below the prefix of --keys
  std::map<std::string, std::string> settings;  ///< from the command line
};

/// Renders the template with this data:
///
///     services      a list of {name, word, up, instances}
///     service.NAME  the instances of one service
///     instances     a list of {id, word, address, place, port, weight, share, version, tags, meta}; only instances that accept
///                   traffic. `share` is the weight scaled to at most 256
///     keys          a list of {key, value}; key.NAME: a value
///     set.NAME      a setting
///
/// `{{x}}` is safe between double quotes: quotes, backslashes and control characters are escaped as in JSON; `{{{x}}}` is
/// left as it is. `word` has letters, digits, '-', '.' and '_' only, and differs where names differ. Instances whose address is
/// neither an IP address nor a host name are omitted, so `address` and `place` need no quoting.
[[nodiscard]] Result<std::string> fill_template(const std::string& text, const TemplateData& data);

/// A built-in template; null if there is none with this name.
[[nodiscard]] const std::string* builtin_template(const std::string& name);

}  // namespace conclave::discovery
