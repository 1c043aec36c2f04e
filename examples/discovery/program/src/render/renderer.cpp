#include "renderer.hpp"

#include <absl/strings/str_join.h>

#include "command_line.hpp"
#include "conclave/discovery_core/outage_filter.hpp"

namespace conclave::discovery::templates {
namespace {

/// At the start no address is known, and a file without them would take working instances out of the balancer. Later, a slow name
/// must not hold up the other services.
constexpr std::chrono::seconds first_lookup_timeout{30};
constexpr std::chrono::seconds later_lookup_timeout{1};

Unexpected strict_error(const std::vector<std::string>& mistakes) {
  return fail(Errc::invalid_argument, "--strict: " + absl::StrJoin(mistakes, "; "));
}

}  // namespace

Renderer::Renderer(RendererOptions options)
    : options_(std::move(options)), file_(options_.source, options_.file.path), reload_owed_(!options_.file.reload.empty()) {}

Result<void> Renderer::load_template() {
  auto page = file_.load();
  if (!page) return fail(page.error());
  const auto mistakes = flag_mistakes(*page, options_.settings, options_.has_keys);
  if (options_.strict && !mistakes.empty()) return strict_error(mistakes);
  for (const std::string& mistake : mistakes) log_line("warning: " + mistake);
  page_ = std::move(*page);
  return {};
}

bool Renderer::refresh(bool forced) {
  if (forced) resolver_.expire();
  const bool hosts_changed = resolver_.refresh();
  if (!(forced ? file_.can_reload() : file_.poll_changed())) return hosts_changed || forced;
  const auto loaded = load_template();
  last_load_ = loaded;
  log_line(loaded ? options_.source + ": read again" : loaded.error().context + "; keeping the previous template");
  return loaded || hosts_changed || forced;
}

Result<std::string> Renderer::text_for(TemplateData data, std::vector<std::string> notes) {
  if (!page_) return fail(Errc::invalid_argument, "no template is loaded");
  data.settings = options_.settings;
  const bool had_services = !data.services.empty();
  data.services = without_lone_kept(select_by_tags(std::move(data.services), options_.tags), data.kept);
  if (had_services && data.services.empty())
    notes.push_back("--tag: no instance has the tag " + absl::StrJoin(options_.tags, " or "));
  data.hosts = resolver_.resolve(page_->uses("resolved") ? host_names_in(data.services) : std::set<std::string>(),
                                 has_rendered_ ? later_lookup_timeout : first_lookup_timeout);
  has_rendered_ = true;
  auto filled = fill_template(*page_, data);
  if (!filled) return fail(filled.error());
  if (options_.strict && !filled->mistakes.empty()) return strict_error(filled->mistakes);
  notes.insert(notes.end(), filled->mistakes.begin(), filled->mistakes.end());
  notes.insert(notes.end(), filled->notes.begin(), filled->notes.end());
  log_new(std::move(notes));
  return std::move(filled->text);
}

Result<void> Renderer::publish(const std::string& text) {
  const auto written = write_output_file(options_.file, text);
  if (!written) {
    retry_reload();
    return fail(written.error());
  }
  if (*written == Written::same && !reload_owed_) return {};
  auto reloaded = reload(options_.file);
  reload_owed_ = reload_failed_ = !reloaded;
  const std::string outcome = *written == Written::same ? ": unchanged" : ": written";
  log_line(options_.file.path + outcome + (reloaded ? "" : ", but --reload failed"));
  return reloaded;
}

void Renderer::retry_reload() {
  if (!reload_failed_) return;
  const auto reloaded = reload(options_.file);
  reload_owed_ = reload_failed_ = !reloaded;
  log_line(reloaded ? options_.file.path + ": reloaded" : reloaded.error().context);
}

void Renderer::log_new(std::vector<std::string> warnings) {
  std::set<std::string> current;
  for (std::string& warning : warnings) {
    if (!logged_.contains(warning) && !current.contains(warning)) log_line("warning: " + warning);
    current.insert(std::move(warning));
  }
  logged_ = std::move(current);
}

}  // namespace conclave::discovery::templates
