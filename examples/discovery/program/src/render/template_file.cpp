#include "template_file.hpp"

#include <absl/strings/str_cat.h>
#include <absl/strings/str_replace.h>
#include <sys/stat.h>

#include <filesystem>

#include "conclave/base/text.hpp"
#include "conclave/program/input.hpp"
#include "template_text.hpp"

namespace conclave::discovery::templates {
namespace {

constexpr std::size_t template_bytes_max = std::size_t{16} << 20U;

/// Changes when the file is written or replaced. Empty unless it is a regular file.
std::string version_of(const std::string& path) {
  struct stat file{};
  if (stat(path.c_str(), &file) != 0 || !S_ISREG(file.st_mode)) return {};
  return absl::StrCat(file.st_ino, " ", file.st_size, " ", file.st_ctim.tv_sec, " ", file.st_ctim.tv_nsec);
}

/// Like decode_text(), but keeps CRLF: line ends are part of a template's output.
Result<std::string> decode_template(std::string_view bytes, const std::string& path) {
  auto decoded = decode_text(bytes, path);
  if (!decoded || bytes.find('\r') == std::string_view::npos || bytes.find('\n') == std::string_view::npos) return decoded;
  const bool is_utf16 = bytes.find('\0') != std::string_view::npos;
  if (is_utf16) return absl::StrReplaceAll(*decoded, {{"\n", "\r\n"}});
  constexpr std::string_view byte_order_mark = "\xEF\xBB\xBF";
  return std::string(bytes.substr(bytes.starts_with(byte_order_mark) ? byte_order_mark.size() : 0));
}

}  // namespace

TemplateFile::TemplateFile(std::string source, const std::string& output)
    : source_(source == "prometheus" && output.ends_with(".json") ? "prometheus-json" : std::move(source)),
      can_reload_(builtin_template(source_) == nullptr && source_ != "-" && !version_of(source_).empty()) {}

Result<mustache::Template> TemplateFile::load() {
  if (const std::string* const ready = builtin_template(source_)) return mustache::Template::parse({source_, *ready});
  loaded_.clear();
  const auto source = read(source_);
  if (!source && source.error().code != Errc::io_error) return fail(source.error());
  if (!source || source->text.empty())
    return fail(Errc::invalid_argument,
                "--template: '" + source_ + "' must be a readable, non-empty file or one of haproxy, nginx and prometheus");
  return mustache::Template::parse(*source, [this](const std::string& name) { return read_partial(name); });
}

bool TemplateFile::poll_changed() {
  if (!can_reload_) return false;
  Versions now;
  for (const auto& [path, version] : loaded_) now[path] = version_of(path);
  const bool is_stable = now == polled_;
  polled_ = std::move(now);
  return is_stable && polled_ != loaded_;
}

Result<mustache::Source> TemplateFile::read(const std::string& path) {
  loaded_[path] = version_of(path);  // before reading, so that a write in between counts as a change
  const auto bytes = program::read_input(path, template_bytes_max);
  if (!bytes && bytes.error().code == Errc::too_large) return fail(Errc::invalid_argument, "--template: " + bytes.error().context);
  if (!bytes) return fail(bytes.error());
  auto decoded = decode_template(*bytes, path);
  if (!decoded) return fail(decoded.error());
  return mustache::Source{path, std::move(*decoded)};
}

Result<std::optional<mustache::Source>> TemplateFile::read_partial(const std::string& name) {
  const std::string base = std::filesystem::path(source_).parent_path() / name;
  for (const std::string& path : {base, base + ".mustache"}) {
    if (version_of(path).empty()) {
      loaded_[path] = {};
      continue;
    }
    auto source = read(path);
    if (!source) return fail(source.error());
    return std::optional(std::move(*source));
  }
  return std::optional<mustache::Source>();
}

}  // namespace conclave::discovery::templates
