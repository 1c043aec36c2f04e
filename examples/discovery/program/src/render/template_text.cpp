#include "template_text.hpp"

#include <absl/strings/str_join.h>

#include <algorithm>

#include "spelling.hpp"

namespace conclave::discovery::templates {
namespace {

/// The rest of each name in the template that starts with `prefix`.
std::vector<std::string> names_below(const mustache::Template& page, const std::string& prefix) {
  std::vector<std::string> names;
  for (const std::string& name : page.names())
    if (name.starts_with(prefix)) names.push_back(name.substr(prefix.size()));
  return names;
}

bool uses_setting(const mustache::Template& page, const std::string& name) {
  if (page.uses("set." + name) || (page.uses("set") && page.uses(name))) return true;
  return (name == "domain" && page.uses("routes")) || (name == "default" && page.uses("is_default"));
}

}  // namespace

Result<Filled> fill_template(const mustache::Template& page, const TemplateData& data) {
  Filled filled;
  auto rendered = page.render(value_for(page, data, filled.notes), append_escaped);
  if (!rendered) return fail(rendered.error());
  filled.text = std::move(rendered->text);
  filled.mistakes = std::move(rendered->missing);
  for (const std::string& name : names_below(page, "service."))
    if (!data.services.contains(name) && !page.has_inverted_section("service." + name))
      filled.notes.push_back("the template names service " + in_quotes(name) + ", which is not registered");
  return filled;
}

std::vector<std::string> flag_mistakes(const mustache::Template& page, const Settings& settings, bool has_keys) {
  std::vector<std::string> mistakes;
  const std::vector<std::string> known = names_below(page, "set.");
  for (const auto& [name, value] : settings)
    if (!uses_setting(page, name))
      mistakes.push_back("--set " + name + ": the template does not use this setting" +
                         (known.empty() ? "" : "; it uses " + absl::StrJoin(known, ", ")));
  if (!has_keys && (page.uses("keys") || !names_below(page, "key.").empty()))
    mistakes.emplace_back("the template uses keys, but there is no --keys PREFIX");
  return mistakes;
}

}  // namespace conclave::discovery::templates
