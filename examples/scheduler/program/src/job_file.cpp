#include "job_file.hpp"

#include <absl/strings/match.h>
#include <toml++/toml.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <sstream>
#include <vector>

#include "conclave/base/text.hpp"
#include "conclave/program/input.hpp"

namespace conclave::scheduler {
namespace {

constexpr std::size_t job_file_bytes_max = std::size_t{64} << 20U;
/// The depth of jobs[0].resources.slots.
constexpr int field_depth_max = 4;

/// By the path of a field, as errors name it.
using FieldLines = std::map<std::string, std::size_t>;

std::string member_path(const std::string& parent, std::string_view key) {
  return (parent.empty() ? "" : parent + ".") + std::string(key);
}

/// A list at the top of a file is short for `jobs`.
std::string element_path(const std::string& parent, std::size_t index) {
  return (parent.empty() ? "jobs" : parent) + "[" + std::to_string(index) + "]";
}

void add_toml_lines(FieldLines& lines, const toml::node& node, const std::string& path) {
  if (!path.empty()) lines[path] = node.source().begin.line;
  if (const toml::table* const table = node.as_table())
    for (const auto& [key, value] : *table) add_toml_lines(lines, value, member_path(path, key.str()));
  if (const toml::array* const array = node.as_array())
    for (std::size_t i = 0; i < array->size(); ++i) add_toml_lines(lines, (*array)[i], element_path(path, i));
}

/// The parser reports no positions, but it reads no further than the token that it reports, so the stream's position tells the
/// line.
void add_json_lines(FieldLines& lines, const std::string& text) {
  using Event = nlohmann::json::parse_event_t;
  struct Level {
    std::string path;
    std::optional<std::size_t> next_index;  ///< of an array
  };
  std::vector<Level> levels;
  std::istringstream input(text);
  std::string path;
  std::streamoff counted = 0;
  std::size_t line = 1;
  const auto on_token = [&](int depth, Event event, const nlohmann::json& parsed) {
    if (depth > field_depth_max || event == Event::object_end || event == Event::array_end) return true;
    // The last character is left out, because after a number it may be a line break.
    const std::streamoff position = std::max(counted, static_cast<std::streamoff>(input.tellg()) - 1);
    line += static_cast<std::size_t>(std::count(text.begin() + counted, text.begin() + position, '\n'));
    counted = position;
    levels.resize(static_cast<std::size_t>(depth));
    if (event == Event::key) {
      path = member_path(levels.back().path, parsed.get<std::string>());
      // The error about a repeated key names only that key.
      if (!lines.insert_or_assign(path, line).second) lines[parsed.get<std::string>()] = line;
    } else if (!levels.empty() && levels.back().next_index) {
      path = element_path(levels.back().path, (*levels.back().next_index)++);
      lines[path] = line;
    }
    if (event == Event::object_start) levels.push_back({path, std::nullopt});
    if (event == Event::array_start) levels.push_back({path, 0});
    return true;
  };
  std::ignore = nlohmann::json::parse(input, on_token, false);
}

/// "line 7: " for the innermost field that `message` begins with. A missing field thus gets the line of its job.
std::string line_prefix(const FieldLines& lines, const std::string& message) {
  std::string prefix;
  for (const auto& [path, line] : lines)  // a field sorts after its parent
    if (message.starts_with(path) && message.find_first_of(":.[", path.size()) == path.size())
      prefix = "line " + std::to_string(line) + ": ";
  return prefix;
}

}  // namespace

Result<JobFile> JobFile::read(const std::string& path) {
  JobFile file;
  file.name_ = path == "-" ? "standard input" : path;
  file.is_toml_ = absl::EndsWithIgnoreCase(path, ".toml");
  const auto bytes = program::read_input(path, job_file_bytes_max);
  if (!bytes) return fail(Errc::invalid_argument, bytes.error().context);
  auto text = decode_text(*bytes, file.name_);
  if (!text) return fail(text.error());
  file.text_ = std::move(*text);
  if (!file.is_toml_) return file;
  try {
    std::ostringstream out;
    out << toml::json_formatter{toml::parse(file.text_)};
    file.converted_ = out.str();
    return file;
  } catch (const toml::parse_error& error) {
    return fail(Errc::malformed,
                file.name_ + ": line " + std::to_string(error.source().begin.line) + ": " + std::string(error.description()));
  }
}

Error JobFile::locate(const Error& error) const {
  if (const std::string whole = "the submission: "; error.context.starts_with(whole))
    return {error.code, name_ + ": " + error.context.substr(whole.size())};
  FieldLines lines;
  if (is_toml_)
    add_toml_lines(lines, toml::parse(text_), "");
  else
    add_json_lines(lines, text_);
  return {error.code, name_ + ": " + line_prefix(lines, error.context) + error.context};
}

}  // namespace conclave::scheduler
