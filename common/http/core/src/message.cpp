#include "conclave/http_core/message.hpp"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/strings/str_split.h>

#include <algorithm>

namespace conclave::http {
namespace {

bool list_has(const std::string& list, std::string_view token) {
  for (const absl::string_view item : absl::StrSplit(list, ',')) {
    if (absl::EqualsIgnoreCase(absl::StripAsciiWhitespace(item), {token.data(), token.size()})) return true;
  }
  return false;
}

}  // namespace

bool same_text(std::string_view a, std::string_view b) {
  return a.size() == b.size() && absl::EqualsIgnoreCase({a.data(), a.size()}, {b.data(), b.size()});
}

void Fields::set(std::string_view name, std::string value) {
  std::erase_if(fields_, [name](const Field& field) { return same_text(field.name, name); });
  add(std::string(name), std::move(value));
}

const std::string* Fields::find(std::string_view name) const {
  const auto found =
      std::find_if(fields_.begin(), fields_.end(), [name](const Field& field) { return same_text(field.name, name); });
  return found == fields_.end() ? nullptr : &found->value;
}

std::string_view Fields::get(std::string_view name) const {
  const std::string* value = find(name);
  return value == nullptr ? std::string_view() : std::string_view(*value);
}

std::size_t Fields::count(std::string_view name) const {
  return static_cast<std::size_t>(
      std::count_if(fields_.begin(), fields_.end(), [name](const Field& field) { return same_text(field.name, name); }));
}

bool Fields::has_token(std::string_view name, std::string_view token) const {
  return std::any_of(fields_.begin(), fields_.end(),
                     [&](const Field& field) { return same_text(field.name, name) && list_has(field.value, token); });
}

const std::string* Parameters::find(std::string_view name) const {
  const auto found = std::find_if(all_.begin(), all_.end(), [name](const Field& field) { return field.name == name; });
  return found == all_.end() ? nullptr : &found->value;
}

std::string_view Parameters::get(std::string_view name, std::string_view otherwise) const {
  const std::string* value = find(name);
  return value == nullptr ? otherwise : std::string_view(*value);
}

}  // namespace conclave::http
