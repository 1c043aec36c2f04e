#include "conclave/discovery_core/dns_zone.hpp"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <cmath>

#include "conclave/base/hex.hpp"
#include "conclave/discovery_core/services.hpp"

namespace conclave::discovery {
namespace {

constexpr std::size_t text_bytes_max = 255;
constexpr std::size_t texts_max = 16;
constexpr std::uint64_t srv_weight_max = 65'535;
constexpr std::size_t address_4 = 4, address_6 = 16;

std::string bytes_of_hex(const std::string& hex) {
  return hex.size() == 2 * address_4 || hex.size() == 2 * address_6 ? from_hex(hex).value_or("") : "";
}

/// The address in a name below in-addr.arpa or ip6.arpa; empty if the name is not a complete address.
std::string reversed_address(const Labels& name) {
  const bool is_4 = name.size() == address_4 + 2 && name[address_4] == "in-addr" && name.back() == "arpa";
  const bool is_6 = name.size() == 2 * address_6 + 2 && name[2 * address_6] == "ip6" && name.back() == "arpa";
  std::string text;
  if (is_4)
    for (std::size_t i = address_4; i-- > 0;) text += name[i] + (i > 0 ? "." : "");
  if (is_4) return address_bytes(text);
  if (!is_6) return {};
  for (std::size_t i = 2 * address_6; i-- > 0;) text += name[i];
  return bytes_of_hex(text);
}

bool is(std::uint16_t asked, RecordType type) { return asked == static_cast<std::uint16_t>(type); }
RecordType type_of_address(const std::string& bytes) { return bytes.size() == address_4 ? RecordType::a : RecordType::aaaa; }

std::vector<std::string> texts_of(const recipes::core::ServiceRecord& record) {
  std::vector<std::string> texts;
  if (!record.version.empty()) texts.push_back("version=" + record.version);
  for (const auto& [name, value] : record.meta)
    if (!is_agent_field(name)) texts.push_back(name + "=" + value);
  if (texts.size() > texts_max) texts.resize(texts_max);
  for (std::string& text : texts) text.resize(std::min(text.size(), text_bytes_max));
  return texts;
}

template <class T>
bool add_if_new(std::vector<T>& list, const T& item) {
  if (std::find(list.begin(), list.end(), item) != list.end()) return false;
  list.push_back(item);
  return true;
}

}  // namespace

std::string lower_case(std::string_view text) { return absl::AsciiStrToLower({text.data(), text.size()}); }

Labels labels_from(std::string_view dotted) { return absl::StrSplit(lower_case(dotted), '.', absl::SkipEmpty()); }

void DnsZone::erase(const std::string& service, const std::string& key) {
  const auto endpoints = services_.find(service);
  if (endpoints == services_.end()) return;
  const auto old = endpoints->second.extract(key);
  if (old.empty()) return;
  --count_;
  if (const auto at = at_address_.find(old.mapped().address); at != at_address_.end()) {
    if (--at->second[service] == 0) at->second.erase(service);
    if (at->second.empty()) at_address_.erase(at);
  }
  if (endpoints->second.empty()) services_.erase(endpoints);
}

void DnsZone::apply(std::string_view key, const std::string* value) {
  const auto name = instance_name(key);
  if (!name) return;
  const std::string service = lower_case(name->service);
  erase(service, std::string(key));
  const auto record = value == nullptr ? std::nullopt : recipes::core::service_from_json(*value);
  if (!record) return;
  Endpoint endpoint;
  endpoint.address = address_bytes(record->address);
  if (endpoint.address.empty()) endpoint.host = labels_from(record->address);
  endpoint.port = record->port;
  endpoint.weight = record->weight;
  endpoint.accepts_traffic = accepts_traffic(*record);
  for (const std::string& tag : record->tags) endpoint.tags.push_back(lower_case(tag));
  if (const auto dc = record->meta.find("dc"); dc != record->meta.end()) endpoint.data_center = lower_case(dc->second);
  endpoint.texts = texts_of(*record);
  if (!endpoint.address.empty()) ++at_address_[endpoint.address][service];
  services_[service].insert_or_assign(std::string(key), std::move(endpoint));
  ++count_;
}

Labels DnsZone::below(Labels words) const {
  words.insert(words.end(), origin_.begin(), origin_.end());
  return words;
}

DnsRecord DnsZone::soa() const { return {origin_, RecordType::soa, SoaData{below({"ns"}), below({"hostmaster"}), serial_}}; }

DnsAnswer DnsZone::nothing(ResponseCode code) const {
  DnsAnswer answer;
  answer.code = code;
  answer.authority.push_back(soa());
  return answer;
}

DnsAnswer DnsZone::answer(const Labels& name, std::uint16_t type, Prng& random) const {
  const bool inside = name.size() >= origin_.size() && std::equal(origin_.rbegin(), origin_.rend(), name.rbegin());
  if (!inside) return reverse(name, type);
  return in_zone(Labels(name.begin(), name.end() - static_cast<std::ptrdiff_t>(origin_.size())), type, random);
}

/// This server is authoritative only for the addresses of instances.
DnsAnswer DnsZone::reverse(const Labels& name, std::uint16_t type) const {
  DnsAnswer answer;
  const auto found = at_address_.find(reversed_address(name));
  if (found == at_address_.end()) {
    answer.code = ResponseCode::refused;
    answer.authoritative = false;
    return answer;
  }
  if (is(type, RecordType::ptr))
    for (const auto& [service, count] : found->second)
      if (answer.answers.size() < answers_max) answer.answers.push_back({{}, RecordType::ptr, below({service, "service"})});
  return answer;
}

DnsAnswer DnsZone::in_zone(const Labels& words, std::uint16_t type, Prng& random) const {
  DnsAnswer found;
  if (words.empty()) {
    if (is(type, RecordType::soa)) found.answers.push_back(soa());
    if (is(type, RecordType::ns)) found.answers.push_back({{}, RecordType::ns, below({"ns"})});
    return found.answers.empty() ? nothing(ResponseCode::ok) : found;
  }
  if (words == Labels{"ns"}) {
    for (const std::string& own : own_)
      if (is(type, type_of_address(own))) found.answers.push_back({{}, type_of_address(own), own});
    return found.answers.empty() ? nothing(ResponseCode::ok) : found;
  }
  if (words == Labels{"addr"} || words == Labels{"service"}) return nothing(ResponseCode::ok);
  if (words.size() == 2 && words.back() == "addr") return of_address(words.front(), type);

  Labels rest = words;
  Wanted wanted;
  if (rest.back() != "service") {
    wanted.data_center = rest.back();
    rest.pop_back();
  }
  if (rest.empty() || rest.back() != "service") return nothing(ResponseCode::no_such_name);
  rest.pop_back();
  const bool by_protocol = rest.size() >= 3 && rest[0].starts_with('_') && (rest[1] == "_tcp" || rest[1] == "_udp");
  if (by_protocol) rest.erase(rest.begin(), rest.begin() + 2);
  if (rest.empty() || rest.size() > 2) return nothing(ResponseCode::no_such_name);
  wanted.service = rest.back();
  if (rest.size() == 2) wanted.tag = rest.front();
  return of_service(wanted, type, random);
}

DnsAnswer DnsZone::of_address(const std::string& hex, std::uint16_t type) const {
  const std::string bytes = bytes_of_hex(hex);
  if (!at_address_.contains(bytes)) return nothing(ResponseCode::no_such_name);
  if (!is(type, type_of_address(bytes))) return nothing(ResponseCode::ok);
  DnsAnswer answer;
  answer.answers.push_back({{}, type_of_address(bytes), bytes});
  return answer;
}

DnsAnswer DnsZone::of_service(const Wanted& wanted, std::uint16_t type, Prng& random) const {
  const auto endpoints = services_.find(wanted.service);
  if (endpoints == services_.end()) return nothing(ResponseCode::no_such_name);
  bool exists = false;
  std::vector<std::pair<double, const Endpoint*>> chosen;
  for (const auto& [key, endpoint] : endpoints->second) {
    const bool has_tag =
        wanted.tag.empty() || std::find(endpoint.tags.begin(), endpoint.tags.end(), wanted.tag) != endpoint.tags.end();
    if (!has_tag || (!wanted.data_center.empty() && endpoint.data_center != wanted.data_center)) continue;
    exists = true;
    if (!endpoint.accepts_traffic) continue;
    const bool is_address = is(type, RecordType::a) || is(type, RecordType::aaaa);
    if (is_address && (endpoint.address.empty() || !is(type, type_of_address(endpoint.address)))) continue;
    // Weighted random order: sort by an exponentially distributed key whose rate is the weight.
    const double chance = static_cast<double>((random.next() >> 11U) + 1) / 9007199254740993.0;
    chosen.emplace_back(-std::log(chance) / static_cast<double>(endpoint.weight), &endpoint);
  }
  if (!exists) return nothing(ResponseCode::no_such_name);
  const auto end = chosen.begin() + static_cast<std::ptrdiff_t>(std::min(chosen.size(), answers_max));
  std::partial_sort(chosen.begin(), end, chosen.end());

  DnsAnswer answer;
  std::vector<std::string> addresses;  // an RRset must not contain duplicates
  for (auto it = chosen.begin(); it != end; ++it) {
    const Endpoint& one = *it->second;
    if (is(type, RecordType::a) || is(type, RecordType::aaaa)) {
      if (add_if_new(addresses, one.address)) answer.answers.push_back({{}, type_of_address(one.address), one.address});
    } else if (is(type, RecordType::txt) && !one.texts.empty()) {
      answer.answers.push_back({{}, RecordType::txt, one.texts});
    } else if (is(type, RecordType::srv)) {
      const Labels target = one.address.empty() ? one.host : below({to_hex(one.address), "addr"});
      const auto weight = static_cast<std::uint16_t>(std::min(one.weight, srv_weight_max));
      answer.answers.push_back({{}, RecordType::srv, SrvData{one.port, weight, target}});
      if (!one.address.empty() && add_if_new(addresses, one.address))
        answer.additional.push_back({target, type_of_address(one.address), one.address});
    }
  }
  return answer.answers.empty() ? nothing(ResponseCode::ok) : answer;
}

}  // namespace conclave::discovery
