#pragma once

#include <map>
#include <string>

#include "conclave/base/result.hpp"
#include "conclave/discovery_core/services.hpp"

/// Text from services, keys and a template of Mustache.
namespace conclave::discovery {

struct TemplateData {
  Services services;
  std::map<std::string, std::string> keys;      ///< by name below the prefix that was asked for
  std::map<std::string, std::string> settings;  ///< from the command line
};

/// What a template sees:
///
///     services     a list of {name, word, up, instances}
///     service.NAME  the instances of one service that take work
///     instances    a list of {id, word, address, place, port, weight, share, version, tags, meta}: those that take work. `share`
///     is the
///                  weight in numbers up to 256
///     keys         a list of {key, value}; key.NAME: a value
///     set.NAME     a setting
///
/// `{{x}}` is fit for text between double quotes: quotes, backslashes and control characters are escaped as in JSON; `{{{x}}}` is
/// left as it is. `word` has letters, digits, '-', '.' and '_' only, and differs where names differ. Instances whose address is
/// neither an IP address nor a host's name are left out, so `address` and `place` can stand anywhere.
[[nodiscard]] Result<std::string> fill_template(const std::string& text, const TemplateData& data);

/// A template that is part of the program; nothing if there is none of this name.
[[nodiscard]] const std::string* ready_template(const std::string& name);

}  // namespace conclave::discovery
