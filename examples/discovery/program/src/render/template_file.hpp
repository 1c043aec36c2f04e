#pragma once

#include <map>
#include <string>

#include "conclave/base/result.hpp"
#include "mustache.hpp"

namespace conclave::discovery::templates {

/// The template that --template names: a built-in one, or a file with its partials. `{{> part}}` is the file `part` or
/// `part.mustache` in the template's directory.
class TemplateFile {
 public:
  /// `output` selects the JSON form of the template `prometheus` if it ends in ".json".
  TemplateFile(std::string source, const std::string& output);

  /// Reads and parses the files. Errors: invalid_argument and malformed, which name the file.
  [[nodiscard]] Result<mustache::Template> load();
  /// False for a built-in template and for a pipe.
  [[nodiscard]] bool can_reload() const { return can_reload_; }
  /// Whether the files differ from what load() last read, and have not changed since the previous call. The second condition
  /// keeps a file that is being written from being used.
  [[nodiscard]] bool poll_changed();

 private:
  using Versions = std::map<std::string, std::string>;  ///< by path; empty for a file that does not exist

  [[nodiscard]] Result<mustache::Source> read(const std::string& path);
  [[nodiscard]] Result<std::optional<mustache::Source>> read_partial(const std::string& name);

  std::string source_;
  bool can_reload_;
  Versions loaded_, polled_;
};

}  // namespace conclave::discovery::templates
