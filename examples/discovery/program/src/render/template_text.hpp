#pragma once

#include <string>
#include <vector>

#include "conclave/base/result.hpp"
#include "mustache.hpp"
#include "template_data.hpp"

/// Renders a template with services and keys.
namespace conclave::discovery::templates {

struct Filled {
  std::string text;
  std::vector<std::string> mistakes;  ///< names that the template prints and the data lacks
  std::vector<std::string> notes;     ///< about the registry: what was left out, and why
};

/// `{{x}}` is escaped by append_escaped(); `{{{x}}}` is left as it is.
[[nodiscard]] Result<Filled> fill_template(const mustache::Template& page, const TemplateData& data);

/// Mistakes that need no data to be seen: settings that the template never uses, and keys in the template without `has_keys`.
[[nodiscard]] std::vector<std::string> flag_mistakes(const mustache::Template& page, const Settings& settings, bool has_keys);

/// A built-in template; null if there is none with this name.
[[nodiscard]] const std::string* builtin_template(const std::string& name);

}  // namespace conclave::discovery::templates
