#include "skydns_record.hpp"

#include <nlohmann/json.hpp>

namespace conclave::discovery {
namespace {

constexpr char hex_digits[] = "0123456789abcdef";

/// Before a label that would begin with '_', which v2 leaves out of its listings.
constexpr std::string_view unhide = "x_";

bool is_plain(char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-'; }

std::string label_of(std::string_view text) {
  std::string label;
  for (const char c : text) {
    if (is_plain(c)) {
      label += c;
      continue;
    }
    const auto byte = static_cast<unsigned char>(c);
    label += '_';
    label += hex_digits[byte >> 4U];
    label += hex_digits[byte & 15U];
  }
  return label.starts_with('_') ? std::string(unhide) + label : label;
}

std::optional<std::string> text_of_label(std::string_view label) {
  if (label.starts_with(std::string(unhide) + '_')) label.remove_prefix(unhide.size());
  std::string text;
  for (std::size_t at = 0; at < label.size(); ++at) {
    if (is_plain(label[at])) {
      text += label[at];
      continue;
    }
    const std::string_view digits(hex_digits);
    const auto high = at + 2 < label.size() ? digits.find(label[at + 1]) : std::string_view::npos;
    const auto low = high == std::string_view::npos ? high : digits.find(label[at + 2]);
    if (label[at] != '_' || low == std::string_view::npos) return std::nullopt;
    text += static_cast<char>(high * 16 + low);
    at += 2;
  }
  return text;
}

}  // namespace

std::string skydns_root(std::string_view prefix, const Labels& zone) {
  std::string root(prefix);
  while (root.ends_with('/')) root.pop_back();
  for (auto label = zone.rbegin(); label != zone.rend(); ++label) root += "/" + *label;
  return root + "/service/";
}

std::string skydns_key(std::string_view root, const InstanceName& name) {
  return std::string(root).append(label_of(name.service)).append("/").append(label_of(name.id));
}

std::optional<InstanceName> skydns_instance(std::string_view root, std::string_view key) {
  if (!key.starts_with(root)) return std::nullopt;
  key.remove_prefix(root.size());
  const auto slash = key.find('/');
  if (slash == std::string_view::npos) return std::nullopt;
  auto service = text_of_label(key.substr(0, slash));
  auto id = text_of_label(key.substr(slash + 1));
  if (!service || !id || service->empty() || id->empty()) return std::nullopt;
  return InstanceName{std::move(*service), std::move(*id)};
}

std::optional<std::string> skydns_value(const recipes::core::ServiceRecord& record, std::uint32_t ttl) {
  if (!takes_work(record) || record.address.empty()) return std::nullopt;
  nlohmann::json value{{"host", record.address}, {"port", record.port}, {"weight", std::min<std::uint64_t>(record.weight, 65'535)}};
  if (ttl > 0) value["ttl"] = ttl;
  return value.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

bool is_same_for_skydns(const std::string& one, const std::string& other) {
  const auto without_time = [](const std::string& text) {
    auto value = nlohmann::json::parse(text, nullptr, false);
    if (value.is_object()) value.erase("ttl");
    return value;
  };
  return without_time(one) == without_time(other);
}

}  // namespace conclave::discovery
