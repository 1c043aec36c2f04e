// The part of DnsZone that follows the registry. dns_zone.cpp has the answers.
#include <absl/strings/str_join.h>

#include <algorithm>

#include "conclave/discovery_core/dns_zone.hpp"
#include "conclave/discovery_core/services.hpp"

namespace conclave::discovery {
namespace {

constexpr std::size_t text_bytes_max = 255;
constexpr std::size_t texts_max = 16;

std::vector<std::string> texts_of(const recipes::core::ServiceRecord& record) {
  std::vector<std::string> texts;
  if (!record.version.empty()) texts.push_back("version=" + record.version);
  for (const auto& [name, value] : record.meta)
    if (!is_agent_field(name)) texts.push_back(name + "=" + value);
  if (texts.size() > texts_max) texts.resize(texts_max);
  for (std::string& text : texts) text.resize(std::min(text.size(), text_bytes_max));
  return texts;
}

void add_problem(std::string& problems, const char* field, const std::string& value, const std::string& reason) {
  problems += std::string(problems.empty() ? "" : "; ") + "the " + field + " '" + value + "' is not served: " + reason;
}

}  // namespace

std::vector<std::string> DnsZone::names_of(const std::string& service, const Endpoint& endpoint) {
  std::vector<std::string> names{service + ".service"};
  for (const std::string& tag : endpoint.tags) names.push_back(tag + "." + service + ".service");
  if (!endpoint.data_center.empty())
    for (std::size_t i = 0; i <= endpoint.tags.size(); ++i) names.push_back(names[i] + "." + endpoint.data_center);
  return names;
}

DnsZone::Endpoint DnsZone::endpoint_of(const std::string& service, const recipes::core::ServiceRecord& record,
                                       std::string& problems) const {
  const auto is_served = [&](const char* field, const std::string& value, const std::optional<std::string>& problem) {
    if (problem) add_problem(problems, field, value, *problem);
    return !problem;
  };
  Endpoint endpoint;
  if (is_served("address", record.address, dns_address_problem(record.address))) {
    endpoint.address = address_bytes(record.address);
    if (endpoint.address.empty()) endpoint.host = absl::StrJoin(labels_from(record.address), ".");
  }
  endpoint.port = record.port;
  endpoint.weight = record.weight;
  endpoint.accepts_traffic = accepts_traffic(record);
  const std::string rest = service + "." + service_domain_;
  for (const std::string& tag : record.tags)
    if (is_served("tag", tag, dns_name_problem(tag, rest))) endpoint.tags.push_back(lower_case(tag));
  const auto dc = record.meta.find("dc");
  if (dc != record.meta.end() && !dc->second.empty() && is_served("data centre", dc->second, dns_name_problem(dc->second, rest)))
    endpoint.data_center = lower_case(dc->second);
  endpoint.texts = texts_of(record);
  return endpoint;
}

void DnsZone::erase(const std::string& service, const std::string& key) {
  problems_.erase(key);
  const auto endpoints = services_.find(service);
  if (endpoints == services_.end()) return;
  const auto old = endpoints->second.extract(key);
  if (old.empty()) return;
  --count_;
  for (const std::string& name : names_of(service, old.mapped())) names_.remove(name);
  if (const auto at = at_address_.find(old.mapped().address); at != at_address_.end()) {
    if (--at->second[service] == 0) at->second.erase(service);
    if (at->second.empty()) at_address_.erase(at);
  }
  if (const auto host = hosts_.find(old.mapped().host); host != hosts_.end() && --host->second.instances == 0) hosts_.erase(host);
  if (endpoints->second.empty()) services_.erase(endpoints);
}

std::string DnsZone::apply(std::string_view key_view, const std::string* value, Standing standing) {
  const auto name = instance_name(key_view);
  if (!name) return {};
  const std::string key(key_view), service = lower_case(name->service);
  erase(service, key);
  if (value == nullptr) return {};
  const auto record = recipes::core::service_from_json(*value);
  if (!record) {
    problems_[key] = "the value is not a JSON object";
    return {};
  }
  if (const auto problem = dns_name_problem(service, service_domain_)) {
    add_problem(problems_[key], "name", name->service, *problem);
    return {};
  }
  std::string problems;
  Endpoint& endpoint = services_[service][key] = endpoint_of(service, *record, problems);
  endpoint.standing = standing;
  if (!problems.empty()) problems_[key] = std::move(problems);
  ++count_;
  for (const std::string& served : names_of(service, endpoint)) names_.add(served);
  if (!endpoint.address.empty()) ++at_address_[endpoint.address][service];
  if (!endpoint.host.empty()) ++hosts_[endpoint.host].instances;
  return endpoint.host;
}

bool DnsZone::set_host_addresses(const std::string& host, const std::vector<std::string>& addresses) {
  const auto found = hosts_.find(host);
  if (found == hosts_.end() || found->second.addresses == addresses) return false;
  found->second.addresses = addresses;
  return true;
}

std::map<std::string, std::string> DnsZone::problems() const {
  auto problems = problems_;
  // A service "a.b" hides the tag "a" of a service "b".
  for (const auto& [service, ignored] : services_)
    for (auto dot = service.find('.'); dot != std::string::npos; dot = service.find('.', dot + 1)) {
      const auto tagged = services_.find(std::string_view(service).substr(dot + 1));
      if (tagged == services_.end()) continue;
      const std::string tag = service.substr(0, dot);
      for (const auto& [key, endpoint] : tagged->second)
        if (std::find(endpoint.tags.begin(), endpoint.tags.end(), tag) != endpoint.tags.end())
          add_problem(problems[key], "tag", tag, "the service '" + service + "' has the same DNS name");
    }
  return problems;
}

}  // namespace conclave::discovery
