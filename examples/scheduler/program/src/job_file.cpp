#include "job_file.hpp"

#include <toml++/toml.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <iostream>
#include <sstream>

#include "conclave/base/text.hpp"

namespace conclave::scheduler {
namespace {

Result<std::string> bytes_of(const std::string& path) {
  std::ostringstream text;
  if (path == "-") {
    text << std::cin.rdbuf();
    return text.str();
  }
  std::ifstream file(path, std::ios::binary);
  if (file) text << file.rdbuf();
  if (!file) return fail(Errc::invalid_argument, "cannot read " + path + ": " + std::strerror(errno));
  return text.str();
}

/// By its name, in whatever letters.
bool is_toml(std::string_view path) {
  constexpr std::string_view ending = ".toml";
  const auto same = [](char wanted, char letter) { return std::tolower(static_cast<unsigned char>(letter)) == wanted; };
  return path.size() >= ending.size() && std::equal(ending.rbegin(), ending.rend(), path.rbegin(), same);
}

Result<std::string> json_of_toml(const std::string& text) {
  try {
    std::ostringstream out;
    out << toml::json_formatter{toml::parse(text)};
    return out.str();
  } catch (const toml::parse_error& error) {
    return fail(Errc::malformed, "line " + std::to_string(error.source().begin.line) + ": " + std::string(error.description()));
  }
}

}  // namespace

Result<std::string> read_job_file(const std::string& path) {
  const auto bytes = bytes_of(path);
  if (!bytes) return bytes;
  auto text = decode_text(*bytes, name_of_file(path));
  if (!text || !is_toml(path)) return text;
  auto json = json_of_toml(*text);
  if (!json) return fail(json.error().code, name_of_file(path) + ": " + json.error().context);
  return json;
}

std::string name_of_file(const std::string& path) { return path == "-" ? "standard input" : path; }

}  // namespace conclave::scheduler
