#include "template_data.hpp"

#include <absl/strings/ascii.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_replace.h>

#include <algorithm>

#include "conclave/base/text.hpp"
#include "routes.hpp"
#include "spelling.hpp"

namespace conclave::discovery::templates {
namespace {

using mustache::flag;
using mustache::List;
using mustache::Record;
using mustache::Table;
using mustache::Value;
using recipes::core::ServiceRecord;

/// With its default of 64 bytes to a bucket, nginx's hash table refuses longer server names.
constexpr std::size_t hashed_name_bytes_max = 46;
/// YAML allows keys of 1024 characters.
constexpr std::size_t label_name_bytes_max = 200;
constexpr std::size_t server_name_bytes_max = 200;

/// An instance that accepts traffic and can be written. Refers into TemplateData.
struct InstanceView {
  const std::string* service;
  const std::string* id;
  const ServiceRecord* record;
};
using InstanceViews = std::vector<InstanceView>;

std::string name_in_notes(const InstanceView& instance) {
  return "instance " + in_quotes(*instance.id) + " of service " + in_quotes(*instance.service);
}

/// Empty if the instance can be written.
std::string fault_of(const ServiceRecord& record) {
  if (const auto problem = address_problem(record.address))
    return "cannot use the address " + in_quotes(record.address) + ": " + *problem;
  return record.port == 0 ? "it has no port" : "";
}

/// HAProxy accepts weights up to 256, so larger weights are scaled down in proportion.
std::uint64_t share_of(std::uint64_t weight, std::uint64_t largest) {
  constexpr std::uint64_t share_max = 256;
  return largest <= share_max ? weight : std::max<std::uint64_t>(1, weight * share_max / largest);
}

std::uint64_t largest_weight(const InstanceViews& instances) {
  std::uint64_t largest = 0;
  for (const InstanceView& instance : instances) largest = std::max(largest, instance.record->weight);
  return largest;
}

Table table_of(const std::map<std::string, std::string>& texts) {
  Table entries;
  for (const auto& [name, content] : texts) entries.emplace_hint(entries.end(), name, mustache::text(content));
  return entries;
}

/// Adds the instance's tags to the table `has_tag`, as they are and in lower case.
void add_tags(const ServiceRecord& record, Table& tags) {
  for (const std::string& tag : record.tags) {
    tags.emplace(tag, flag(true));
    tags.emplace(absl::AsciiStrToLower(tag), flag(true));
  }
}

Value pair_of(std::string key, std::string value) {
  return mustache::record({{"key", mustache::text(std::move(key))}, {"value", mustache::text(std::move(value))}});
}

class DataBuilder {
 public:
  DataBuilder(const mustache::Template& page, const TemplateData& data, std::vector<std::string>& notes)
      : data_(data), notes_(notes) {
    for (const std::string& name : page.names()) used_.insert(name.substr(0, name.find('.')));
  }

  [[nodiscard]] Value build() {
    Record all{{"set", mustache::table(table_of(data_.settings))}};
    add_keys(all);
    const bool by_service = uses("services") || uses("service") || uses("instances");
    if (by_service || uses("routes") || uses("targets")) select_instances();
    if (by_service) add_services(all);
    if (uses("routes")) add_routes(all);
    if (uses("targets")) add_targets(all);
    return mustache::record(std::move(all));
  }

 private:
  [[nodiscard]] bool uses(std::string_view name) const { return used_.contains(name); }

  [[nodiscard]] std::string setting(const std::string& name) const {
    const auto found = data_.settings.find(name);
    return found == data_.settings.end() ? std::string() : found->second;
  }

  void select_instances() {
    for (const auto& [service, instances] : data_.services) {
      InstanceViews& selected = usable_[service];
      for (const auto& [id, record] : instances) {
        if (!accepts_traffic(record)) continue;
        const InstanceView instance{&service, &id, &record};
        const std::string fault = fault_of(record);
        if (fault.empty()) selected.push_back(instance);
        if (!fault.empty()) notes_.push_back("left out " + name_in_notes(instance) + ": " + fault);
      }
    }
  }

  void add_keys(Record& all) const {
    List keys;
    Table by_name = table_of(data_.keys);
    for (const auto& [key, value] : data_.keys) {
      keys.push_back(pair_of(key, value));
      // With --keys /app, the key /app/port is both key./port and key.port.
      if (key.starts_with('/')) by_name.try_emplace(key.substr(1), mustache::text(value));
    }
    all.emplace_back("keys", mustache::list(std::move(keys)));
    all.emplace_back("key", mustache::table(std::move(by_name)));
  }

  [[nodiscard]] Record fields_of(const InstanceView& instance, const std::string& address, std::uint64_t largest) const {
    const ServiceRecord& record = *instance.record;
    const std::string port = std::to_string(record.port);
    Record fields;
    fields.reserve(used_.size());
    const auto add = [&](const char* name, const auto& make) {
      if (uses(name)) fields.emplace_back(name, make());
    };
    using mustache::text;
    add("id", [&] { return text(*instance.id); });
    add("word", [&] { return text(word_of(*instance.id)); });
    add("service_name", [&] { return text(*instance.service); });
    add("address", [&] { return text(address); });
    add("place", [&] { return text((address.find(':') != std::string::npos ? "[" + address + "]" : address) + ":" + port); });
    add("port", [&] { return text(port); });
    add("weight", [&] { return text(std::to_string(record.weight)); });
    add("share", [&] { return text(std::to_string(share_of(record.weight, largest))); });
    add("version", [&] { return text(record.version); });
    add("meta", [&] { return mustache::table(table_of(record.meta)); });
    add("has_tag", [&] {
      Table tags;
      add_tags(record, tags);
      return mustache::table(std::move(tags));
    });
    add("tags", [&] {
      List tags;
      for (const std::string& tag : record.tags) tags.push_back(text(tag));
      return mustache::list(std::move(tags));
    });
    return fields;
  }

  /// Includes the instances that accept no traffic, so that a service keeps its tags while it is down.
  [[nodiscard]] Value tags_of(const std::vector<std::string>& services) const {
    Table tags;
    if (uses("has_tag"))
      for (const std::string& service : services)
        for (const auto& [id, record] : data_.services.at(service)) add_tags(record, tags);
    return mustache::table(std::move(tags));
  }

  void add_services(Record& all) const {
    List services;
    List everything;
    Table by_name;
    for (const auto& [name, instances] : usable_) {
      const std::uint64_t largest = largest_weight(instances);
      List own;
      for (const InstanceView& instance : instances)
        own.push_back(mustache::record(fields_of(instance, instance.record->address, largest)));
      everything.insert(everything.end(), own.begin(), own.end());
      const Value shared = mustache::list(std::move(own));
      services.push_back(mustache::record({{"name", mustache::text(name)},
                                           {"word", mustache::text(word_of(name))},
                                           {"up", flag(!instances.empty())},
                                           {"has_tag", tags_of({name})},
                                           {"instances", shared}}));
      by_name.emplace(name, shared);
    }
    all.emplace_back("services", mustache::list(std::move(services)));
    all.emplace_back("service", mustache::table(std::move(by_name)));
    all.emplace_back("instances", mustache::list(std::move(everything)));
  }

  /// Services that differ in case may have the same ids. A colon is valid in HAProxy's names, and is in no word.
  [[nodiscard]] Value servers_of(const InstanceViews& instances) const {
    const std::uint64_t largest = largest_weight(instances);
    std::set<std::string> taken;
    List servers;
    for (const InstanceView& instance : instances) {
      std::string name = word_of(*instance.id).substr(0, server_name_bytes_max);
      if (!taken.insert(name).second) name += ":" + std::to_string(servers.size());
      Record fields = fields_of(instance, instance.record->address, largest);
      fields.emplace_back("server", mustache::text(std::move(name)));
      servers.push_back(mustache::record(std::move(fields)));
    }
    return mustache::list(std::move(servers));
  }

  [[nodiscard]] Value resolved_of(const InstanceViews& instances) {
    const std::uint64_t largest = largest_weight(instances);
    List resolved;
    for (const InstanceView& instance : instances) {
      const std::string& name = instance.record->address;
      if (!is_host_name(name)) {
        resolved.push_back(mustache::record(fields_of(instance, name, largest)));
        continue;
      }
      const auto found = data_.hosts.find(name);
      const ResolvedHost host = found != data_.hosts.end() ? found->second : ResolvedHost{{}, "it was not looked up"};
      const std::size_t before = resolved.size();
      for (const std::string& address : host.addresses)
        if (!is_host_name(address) && !address_problem(address))
          resolved.push_back(mustache::record(fields_of(instance, address, largest)));
      if (resolved.size() == before)
        notes_.push_back("left out " + name_in_notes(instance) + ": cannot resolve " + in_quotes(name) + ": " + host.error);
    }
    return mustache::list(std::move(resolved));
  }

  void add_routes(Record& all) {
    const std::string domain = absl::AsciiStrToLower(setting("domain"));
    const std::string fallback = absl::AsciiStrToLower(setting("default"));
    const auto pattern_of = [](const std::string& name) { return absl::StrReplaceAll(name, {{".", "[.]"}}); };
    List routes;
    bool has_default = fallback.empty() || !uses("is_default");
    for (const Route& route : routes_of(data_.services, !domain.empty(), notes_)) {
      InstanceViews instances;
      for (const std::string& service : route.services) {
        const InstanceViews& more = usable_.at(service);
        instances.insert(instances.end(), more.begin(), more.end());
      }
      const std::string full = domain.empty() ? std::string() : route.host + "." + domain;
      const std::string pattern = "^" + pattern_of(route.host) + (domain.empty() ? "([.]|$)" : "([.]" + pattern_of(domain) + ")?$");
      // nginx tries hashed names before patterns, so a hashed name must not hide a longer one.
      const bool hashed = !route.is_prefix && std::max(route.host.size(), full.size()) <= hashed_name_bytes_max;
      Record fields{{"name", mustache::text(route.name)},
                    {"host", mustache::text(route.host)},
                    {"full_host", mustache::text(full)},
                    {"pattern", mustache::text(pattern)},
                    {"short", flag(hashed)},
                    {"is_default", flag(route.host == fallback)},
                    {"has_tag", tags_of(route.services)},
                    {"up", flag(!instances.empty())}};
      has_default = has_default || route.host == fallback;
      if (uses("instances")) fields.emplace_back("instances", servers_of(instances));
      if (uses("resolved")) fields.emplace_back("resolved", resolved_of(instances));
      routes.push_back(mustache::record(std::move(fields)));
    }
    if (!has_default) notes_.push_back("--set default: service " + in_quotes(fallback) + " is not registered");
    all.emplace_back("routes", mustache::list(std::move(routes)));
  }

  [[nodiscard]] Value labels_of(const InstanceView& instance) {
    const ServiceRecord& record = *instance.record;
    List labels;
    // The outer commas let a rule match one tag with ".*,blue,.*".
    if (!record.tags.empty()) labels.push_back(pair_of("__meta_conclave_tags", "," + absl::StrJoin(record.tags, ",") + ","));
    std::set<std::string> taken;
    for (const auto& [field, value] : record.meta) {
      if (is_agent_field(field)) continue;
      std::string name = "__meta_conclave_metadata_";
      for (const char c : field) name += absl::ascii_isalnum(static_cast<unsigned char>(c)) ? c : '_';
      if (name.size() <= label_name_bytes_max && taken.insert(name).second) {
        labels.push_back(pair_of(std::move(name), value));
      } else {
        notes_.push_back("left out metadata " + in_quotes(field) + " of " + name_in_notes(instance) + ": its label name is " +
                         (name.size() > label_name_bytes_max ? "too long" : "that of another field"));
      }
    }
    return mustache::list(std::move(labels));
  }

  void add_targets(Record& all) {
    List targets;
    for (const auto& [name, instances] : usable_) {
      const std::uint64_t largest = largest_weight(instances);
      for (const InstanceView& instance : instances) {
        if (!is_utf8(name) || !is_utf8(*instance.id)) {
          notes_.push_back("left out " + name_in_notes(instance) + ": its name or id is not UTF-8");
          continue;
        }
        Record fields = fields_of(instance, instance.record->address, largest);
        fields.emplace_back("labels", labels_of(instance));
        targets.push_back(mustache::record(std::move(fields)));
      }
    }
    all.emplace_back("targets", mustache::list(std::move(targets)));
  }

  const TemplateData& data_;
  std::vector<std::string>& notes_;
  std::set<std::string, std::less<>> used_;      ///< the first part of each name in the template
  std::map<std::string, InstanceViews> usable_;  ///< by service
};

}  // namespace

std::set<std::string> host_names_in(const Services& services) {
  std::set<std::string> names;
  for (const auto& [service, instances] : services)
    for (const auto& [id, record] : instances)
      if (accepts_traffic(record) && is_host_name(record.address) && fault_of(record).empty()) names.insert(record.address);
  return names;
}

Value value_for(const mustache::Template& page, const TemplateData& data, std::vector<std::string>& notes) {
  return DataBuilder(page, data, notes).build();
}

}  // namespace conclave::discovery::templates
