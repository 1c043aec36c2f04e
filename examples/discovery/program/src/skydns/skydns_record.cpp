#include "skydns_record.hpp"

#include <nlohmann/json.hpp>

#include "conclave/base/hex.hpp"
#include "conclave/json/parse.hpp"

namespace conclave::discovery {
namespace {

/// The prefix for a label that would begin with '_', which the v2 API hides from listings.
constexpr std::string_view unhide = "x_";

bool is_plain(char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-'; }

std::string label_of(std::string_view text) {
  std::string label;
  for (const char c : text) label += is_plain(c) ? std::string(1, c) : '_' + to_hex({&c, 1});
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
    const auto byte = label[at] == '_' && at + 2 < label.size() ? from_hex(label.substr(at + 1, 2)) : std::nullopt;
    if (!byte) return std::nullopt;
    text += *byte;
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
  if (!accepts_traffic(record) || dns_address_problem(record.address)) return std::nullopt;
  nlohmann::json value{{"host", record.address}, {"port", record.port}, {"weight", std::min<std::uint64_t>(record.weight, 65'535)}};
  if (ttl > 0) value["ttl"] = ttl;
  return value.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

bool is_same_for_skydns(const std::string& one, const std::string& other) {
  const auto without_time = [](const std::string& text) {
    auto value = parse_json<nlohmann::json>(text, nullptr, false);
    if (value.is_object()) value.erase("ttl");
    return value;
  };
  return without_time(one) == without_time(other);
}

}  // namespace conclave::discovery
