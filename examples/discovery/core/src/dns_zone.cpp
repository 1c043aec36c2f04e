#include "conclave/discovery_core/dns_zone.hpp"

#include <absl/strings/ascii.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <cmath>

#include "conclave/base/hex.hpp"

namespace conclave::discovery {
namespace {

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

/// The addresses below a name in in-addr.arpa or ip6.arpa that is shorter than a whole address: the first and the last of them.
std::optional<std::pair<std::string, std::string>> reversed_range(const Labels& name) {
  if (name.size() < 3 || name.back() != "arpa") return std::nullopt;
  const bool is_4 = name[name.size() - 2] == "in-addr";
  const std::size_t whole = (is_4 ? address_4 : 2 * address_6) + 2;
  if (name.size() >= whole) return std::nullopt;
  const auto padded = [&](const char* label) {
    Labels labels(whole - name.size(), label);
    labels.insert(labels.end(), name.begin(), name.end());
    return reversed_address(labels);
  };
  std::string first = padded("0");
  if (first.empty()) return std::nullopt;
  return std::pair{std::move(first), padded(is_4 ? "255" : "f")};
}

std::string join_labels(std::span<const std::string> labels) { return absl::StrJoin(labels.begin(), labels.end(), "."); }
bool is_protocol(const std::string& label) { return label == "_tcp" || label == "_udp"; }

/// Puts the instances in weighted random order, and keeps the first `answers_max`.
template <class Instance>
void draw(std::vector<const Instance*>& instances, Prng& random) {
  std::vector<std::pair<double, const Instance*>> keyed;
  keyed.reserve(instances.size());
  for (const Instance* const instance : instances) {
    // Sort by an exponentially distributed key whose rate is the weight.
    const double chance = static_cast<double>((random.next() >> 11U) + 1) / 9007199254740993.0;
    keyed.emplace_back(-std::log(chance) / static_cast<double>(instance->weight), instance);
  }
  instances.resize(std::min(instances.size(), answers_max));
  std::partial_sort(keyed.begin(), keyed.begin() + static_cast<std::ptrdiff_t>(instances.size()), keyed.end());
  for (std::size_t i = 0; i < instances.size(); ++i) instances[i] = keyed[i].second;
}

/// Kept instances may be dead, so a name with a live instance gives them only to reach the service's minimum. That minimum says
/// nothing about a part of the service, such as the tag of its one primary.
template <class Instance>
void prefer_live(std::vector<const Instance*>& instances, bool is_whole_service) {
  const auto serves_live = [](const Instance* one) { return one->standing == Standing::live && one->accepts_traffic; };
  if (std::none_of(instances.begin(), instances.end(), serves_live)) return;
  std::erase_if(instances, [is_whole_service](const Instance* one) {
    return one->standing == Standing::spare || (one->standing == Standing::needed && !is_whole_service);
  });
}

/// An RRset must not contain duplicates (RFC 2181, section 5).
template <class Data>
void add_if_new(std::vector<DnsRecord>& records, RecordType type, const Data& data) {
  const auto is_same = [&](const DnsRecord& record) { return std::get<Data>(record.data) == data; };
  if (records.size() < answers_max && std::none_of(records.begin(), records.end(), is_same)) records.push_back({{}, type, data});
}

}  // namespace

std::string lower_case(std::string_view text) { return absl::AsciiStrToLower({text.data(), text.size()}); }

Labels labels_from(std::string_view dotted) { return absl::StrSplit(lower_case(dotted), '.', absl::SkipEmpty()); }

DnsZone::DnsZone(Labels origin, std::vector<std::string> own_addresses)
    : origin_(std::move(origin)), service_domain_(join_labels(below({"service"}))), own_(std::move(own_addresses)) {}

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

bool DnsZone::contains(const Labels& name) const {
  return name.size() >= origin_.size() && std::equal(origin_.rbegin(), origin_.rend(), name.rbegin());
}

DnsAnswer DnsZone::answer(const Labels& name, std::uint16_t type, Prng& random) const {
  if (!contains(name)) return reverse(name, type);
  return in_zone(Words(name).first(name.size() - origin_.size()), type, random);
}

std::optional<std::vector<std::string>> DnsZone::addresses_at(const Labels& name) const {
  if (!contains(name)) return std::nullopt;
  std::vector<std::string> addresses;
  for (const Endpoint* const one : select(Words(name).first(name.size() - origin_.size())))
    if (one->accepts_traffic && !one->address.empty() && addresses.size() < answers_max) addresses.push_back(one->address);
  return addresses;
}

/// This server is authoritative only for the addresses of instances.
DnsAnswer DnsZone::reverse(const Labels& name, std::uint16_t type) const {
  DnsAnswer answer;
  if (const auto found = at_address_.find(reversed_address(name)); found != at_address_.end()) {
    if (is(type, RecordType::ptr))
      for (const auto& [service, count] : found->second)
        if (answer.answers.size() < answers_max)
          answer.answers.push_back({{}, RecordType::ptr, labels_from(service + "." + service_domain_)});
    return answer;
  }
  // Resolvers that minimise names ask for the address of each parent first (RFC 9156). Other types, such as the SOA of a reverse
  // zone, are not this server's to answer.
  if (const auto range = is(type, RecordType::a) || is(type, RecordType::aaaa) ? reversed_range(name) : std::nullopt)
    for (auto at = at_address_.lower_bound(range->first); at != at_address_.end() && at->first <= range->second; ++at)
      if (at->first.size() == range->first.size()) return answer;
  answer.code = ResponseCode::refused;
  answer.authoritative = false;
  return answer;
}

DnsAnswer DnsZone::in_zone(Words words, std::uint16_t type, Prng& random) const {
  DnsAnswer found;
  if (words.empty()) {
    if (is(type, RecordType::soa)) found.answers.push_back(soa());
    if (is(type, RecordType::ns)) found.answers.push_back({{}, RecordType::ns, below({"ns"})});
    return found.answers.empty() ? nothing(ResponseCode::ok) : found;
  }
  if (words.size() == 1 && words.front() == "ns") {
    for (const std::string& own : own_)
      if (is(type, type_of_address(own))) found.answers.push_back({{}, type_of_address(own), own});
    return found.answers.empty() ? nothing(ResponseCode::ok) : found;
  }
  if (words.size() == 1 && (words.front() == "addr" || words.front() == "service")) return nothing(ResponseCode::ok);
  if (words.size() == 2 && words.back() == "addr" && !bytes_of_hex(words.front()).empty()) return of_address(words.front(), type);

  // No CNAME at these names: a resolver that has seen one would follow it for SRV too.
  if (words.size() > 2 && words[0].starts_with('_') && is_protocol(words[1]))
    if (Selection instances = select(words.subspan(2)); !instances.empty())
      return of_instances(std::move(instances), type, false, random);
  if (Selection instances = select(words); !instances.empty()) return of_instances(std::move(instances), type, true, random);
  const bool has_children =
      names_.contains(join_labels(words)) || (is_protocol(words.front()) && !select(words.subspan(1)).empty());
  return nothing(has_children ? ResponseCode::ok : ResponseCode::no_such_name);
}

/// The instances at [TAG.]NAME.service[.DC], in any state. Dots make such a name ambiguous; the longest NAME that has instances
/// wins.
DnsZone::Selection DnsZone::select(Words words) const {
  Selection found;
  for (std::size_t end = words.size(); end-- > 0;) {
    if (words[end] != "service") continue;
    const std::string data_center = join_labels(words.subspan(end + 1));
    for (std::size_t begin = 0; begin < end; ++begin) {
      const auto endpoints = services_.find(join_labels(words.subspan(begin, end - begin)));
      if (endpoints == services_.end()) continue;
      const std::string tag = join_labels(words.first(begin));
      found.reserve(endpoints->second.size());
      for (const auto& [key, one] : endpoints->second) {
        const bool has_tag = tag.empty() || std::find(one.tags.begin(), one.tags.end(), tag) != one.tags.end();
        if (has_tag && (data_center.empty() || one.data_center == data_center)) found.push_back(&one);
      }
      prefer_live(found, tag.empty() && data_center.empty());
      if (!found.empty()) return found;
    }
  }
  return found;
}

DnsAnswer DnsZone::of_address(const std::string& hex, std::uint16_t type) const {
  const std::string bytes = bytes_of_hex(hex);
  if (!at_address_.contains(bytes)) return nothing(ResponseCode::no_such_name);
  if (!is(type, type_of_address(bytes))) return nothing(ResponseCode::ok);
  DnsAnswer answer;
  answer.answers.push_back({{}, type_of_address(bytes), bytes});
  return answer;
}

std::span<const std::string> DnsZone::addresses_of(const Endpoint& endpoint) const {
  if (endpoint.host.empty()) return {&endpoint.address, 1};
  return hosts_.at(endpoint.host).addresses;
}

DnsAnswer DnsZone::of_instances(Selection instances, std::uint16_t type, bool allows_alias, Prng& random) const {
  const bool is_text = is(type, RecordType::txt), is_address = is(type, RecordType::a) || is(type, RecordType::aaaa);
  std::erase_if(instances, [is_text](const Endpoint* one) {
    return !one->accepts_traffic || (is_text ? one->texts.empty() : one->address.empty() && one->host.empty());
  });
  const auto is_unresolved = [this](const Endpoint* one) { return addresses_of(*one).empty(); };
  DnsAnswer answer;
  if (is_text) {
    draw(instances, random);
    for (const Endpoint* const one : instances) add_if_new(answer.answers, RecordType::txt, one->texts);
  } else if (is(type, RecordType::srv)) {
    answer = srv_records(std::move(instances), random);
  } else if (!std::all_of(instances.begin(), instances.end(), is_unresolved)) {
    if (is_address) answer = address_records(std::move(instances), static_cast<RecordType>(type), random);
  } else if (allows_alias && !instances.empty() && (is_address || is(type, RecordType::cname))) {
    draw(instances, random);
    answer.answers.push_back({{}, RecordType::cname, labels_from(instances.front()->host)});
  }
  if (answer.answers.empty()) return nothing(ResponseCode::ok);
  return answer;
}

DnsAnswer DnsZone::address_records(Selection instances, RecordType type, Prng& random) const {
  const auto is_wanted = [type](const std::string& address) { return type_of_address(address) == type; };
  std::erase_if(instances, [&](const Endpoint* one) {
    const auto addresses = addresses_of(*one);
    return std::none_of(addresses.begin(), addresses.end(), is_wanted);
  });
  draw(instances, random);
  DnsAnswer answer;
  answer.answers.reserve(instances.size());
  for (const Endpoint* const one : instances)
    for (const std::string& address : addresses_of(*one))
      if (is_wanted(address)) add_if_new(answer.answers, type, address);
  return answer;
}

/// The additional section has the targets' addresses, in the order in which the targets first appear.
DnsAnswer DnsZone::srv_records(Selection instances, Prng& random) const {
  draw(instances, random);
  DnsAnswer answer;
  Selection listed;  // parallel to answer.answers
  for (const Endpoint* const one : instances) {
    const auto has_target = [one](const Endpoint* other) { return other->address == one->address && other->host == one->host; };
    const auto first = std::find_if(listed.begin(), listed.end(), has_target);
    const auto twin =
        std::find_if(first, listed.end(), [&](const Endpoint* other) { return other->port == one->port && has_target(other); });
    if (twin != listed.end()) {
      std::uint16_t& weight = std::get<SrvData>(answer.answers[static_cast<std::size_t>(twin - listed.begin())].data).weight;
      weight = static_cast<std::uint16_t>(std::min<std::uint64_t>(weight + one->weight, srv_weight_max));
      continue;
    }
    Labels target = one->host.empty() ? below({to_hex(one->address), "addr"}) : labels_from(one->host);
    if (first == listed.end())
      for (const std::string& address : addresses_of(*one))
        answer.additional.push_back({target, type_of_address(address), address});
    const auto weight = static_cast<std::uint16_t>(std::min(one->weight, srv_weight_max));
    answer.answers.push_back({{}, RecordType::srv, SrvData{one->port, weight, std::move(target)}});
    listed.push_back(one);
  }
  return answer;
}

}  // namespace conclave::discovery
