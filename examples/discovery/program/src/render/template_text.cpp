#include "template_text.hpp"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <kainjow/mustache.hpp>

#include "conclave/base/hex.hpp"
#include "conclave/discovery_core/dns_zone.hpp"

namespace conclave::discovery {
namespace {

using MustacheData = kainjow::mustache::data;
using MustacheList = kainjow::mustache::list;
using MustacheObject = kainjow::mustache::object;

bool is_letter_or_digit(char c) { return absl::ascii_isalnum(static_cast<unsigned char>(c)); }
bool is_capital_hex(char c) { return (c >= '0' && c <= '9') || (c >= 'A' && c <= 'F'); }
void add_hex(std::string& text, char c) { text += absl::AsciiStrToUpper(to_hex({&c, 1})); }

/// Escapes unsafe characters as '_' and two hex digits. A '_' that looks like such an escape is escaped too.
std::string word_of(const std::string& text) {
  std::string word;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    const bool is_ambiguous = c == '_' && i + 2 < text.size() && is_capital_hex(text[i + 1]) && is_capital_hex(text[i + 2]);
    if (is_letter_or_digit(c) || c == '-' || c == '.' || (c == '_' && !is_ambiguous)) {
      word += c;
    } else {
      word += '_';
      add_hex(word, c);
    }
  }
  return word;
}

std::string for_quotes(const std::string& text) {
  std::string safe;
  for (const char c : text) {
    if (c == '"' || c == '\\') {
      safe += '\\';
      safe += c;
    } else if (c == '\n') {
      safe += "\\n";
    } else if (static_cast<unsigned char>(c) < 0x20 || c == 0x7f) {
      safe += "\\u00";
      add_hex(safe, c);
    } else {
      safe += c;
    }
  }
  return safe;
}

bool is_address(const std::string& text) {
  if (!address_bytes(text).empty()) return true;
  return !text.empty() && text.front() != '-' &&
         std::all_of(text.begin(), text.end(), [](char c) { return is_letter_or_digit(c) || c == '-' || c == '.' || c == '_'; });
}

MustacheData texts_by_name(const std::map<std::string, std::string>& texts) {
  MustacheObject all;
  for (const auto& [name, text] : texts) all.emplace(name, text);
  return all;
}

/// HAProxy accepts weights up to 256, so larger weights are scaled down in proportion.
std::uint64_t share_of(std::uint64_t weight, std::uint64_t largest) {
  constexpr std::uint64_t share_max = 256;
  return largest <= share_max ? weight : std::max<std::uint64_t>(1, weight * share_max / largest);
}

MustacheList instances_of(const Instances& instances) {
  MustacheList all;
  std::uint64_t largest = 0;
  for (const auto& [id, record] : instances)
    if (accepts_traffic(record)) largest = std::max(largest, record.weight);
  for (const auto& [id, record] : instances) {
    if (!accepts_traffic(record) || record.port == 0 || !is_address(record.address)) continue;
    const bool is_6 = record.address.find(':') != std::string::npos;
    const std::string port = std::to_string(record.port);
    MustacheList tags;
    for (const std::string& tag : record.tags) tags.emplace_back(tag);
    MustacheObject one;
    one.emplace("id", id);
    one.emplace("word", word_of(id));
    one.emplace("address", record.address);
    one.emplace("place", (is_6 ? "[" + record.address + "]" : record.address) + ":" + port);
    one.emplace("port", port);
    one.emplace("weight", std::to_string(record.weight));
    one.emplace("share", std::to_string(share_of(record.weight, largest)));
    one.emplace("version", record.version);
    one.emplace("tags", std::move(tags));
    one.emplace("meta", texts_by_name(record.meta));
    all.emplace_back(std::move(one));
  }
  return all;
}

MustacheData data_of(const TemplateData& from) {
  MustacheList services;
  MustacheObject by_name;
  for (const auto& [name, instances] : from.services) {
    const MustacheList up = instances_of(instances);
    MustacheObject service;
    service.emplace("name", name);
    service.emplace("word", word_of(name));
    service.emplace("up", !up.empty());
    service.emplace("instances", up);
    services.emplace_back(std::move(service));
    by_name.emplace(name, up);
  }
  MustacheList keys;
  for (const auto& [key, value] : from.keys) keys.emplace_back(MustacheObject{{"key", key}, {"value", value}});
  MustacheObject all;
  all.emplace("services", std::move(services));
  all.emplace("service", std::move(by_name));
  all.emplace("keys", std::move(keys));
  all.emplace("key", texts_by_name(from.keys));
  all.emplace("set", texts_by_name(from.settings));
  return all;
}

}  // namespace

Result<std::string> fill_template(const std::string& text, const TemplateData& from) {
  kainjow::mustache::mustache page(text);
  page.set_custom_escape(for_quotes);
  if (!page.is_valid()) return fail(Errc::invalid_argument, "invalid template: " + page.error_message());
  std::string filled = page.render(data_of(from));
  if (!page.is_valid()) return fail(Errc::invalid_argument, "invalid template: " + page.error_message());
  return filled;
}

}  // namespace conclave::discovery
