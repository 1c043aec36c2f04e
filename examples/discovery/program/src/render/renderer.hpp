#pragma once

#include <chrono>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "host_resolver.hpp"
#include "output_file.hpp"
#include "template_file.hpp"
#include "template_text.hpp"

namespace conclave::discovery::templates {

struct RendererOptions {
  std::string source;  ///< of the template
  OutputFile file;
  Settings settings;
  std::vector<std::string> tags{};  ///< the template sees only what select_by_tags() selects
  bool has_keys = false;
  bool strict = false;  ///< mistakes in the template or the flags are errors, not warnings
};

/// Turns the registry into the output file. Logs each warning when it first applies. For use by one thread, which it blocks while
/// commands run and new host names are looked up.
class Renderer {
 public:
  explicit Renderer(RendererOptions options);

  /// Must succeed once before anything is rendered. After an error the previous template stays in use.
  [[nodiscard]] Result<void> load_template();
  /// Loads the template again if its files have changed, or at once if `forced`, and renews the addresses of host names. Returns
  /// whether the text may have changed.
  [[nodiscard]] bool refresh(bool forced);

  /// `data` needs only its services and keys. `notes` are logged with the renderer's own.
  [[nodiscard]] Result<std::string> text_for(TemplateData data, std::vector<std::string> notes);
  /// Writes the file, and runs the reload command if the file changed or a reload is owed.
  [[nodiscard]] Result<void> publish(const std::string& text);
  /// Repeats a reload that failed. The last good file must be loaded even while newer texts are refused.
  void retry_reload();
  /// An error if the template's files are invalid, so that an earlier version is in use.
  [[nodiscard]] const Result<void>& last_load() const { return last_load_; }

 private:
  void log_new(std::vector<std::string> warnings);

  RendererOptions options_;
  TemplateFile file_;
  std::optional<mustache::Template> page_;
  HostResolver resolver_;
  std::set<std::string> logged_;
  bool has_rendered_ = false;
  Result<void> last_load_;
  bool reload_owed_;  ///< at the start too: an earlier run may have written the file and failed to have it loaded
  bool reload_failed_ = false;
};

}  // namespace conclave::discovery::templates
