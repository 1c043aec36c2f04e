#include "dns_service.hpp"

#include <absl/strings/escaping.h>
#include <absl/strings/str_replace.h>

#include <random>
#include <utility>

#include "command_line.hpp"
#include "conclave/discovery_core/services.hpp"

namespace conclave::discovery {
namespace {

constexpr auto maintain_every = std::chrono::seconds(1);

}  // namespace

DnsService::DnsService(asio::io_context& io, Client& client, const Replacements& replacements, GracePeriods grace, DnsZone zone,
                       Upstream* upstream, std::function<void()> changed)
    : zone_(std::move(zone)),
      random_(std::random_device()()),
      changed_(std::move(changed)),
      hosts_(io, zone_, upstream, changed_),
      maintenance_(io),
      view_(io, client, replacements,
            {std::string(services_prefix), "the services", grace, true, [this](const recipes::ViewStep& step) { apply(step); }}) {
  maintain();
}

DnsAnswer DnsService::resolve(const Labels& name, std::uint16_t type) {
  if (is_known_ || !zone_.contains(name)) return zone_.answer(name, type, random_);
  return {ResponseCode::failed, false, {}, {}, {}};
}

void DnsService::apply(const recipes::ViewStep& step) {
  for (const recipes::ViewChange& change : step.changes) {
    const std::string host = zone_.apply(change.key, change.after ? &change.after->value : nullptr, view_.standing_of(change.key));
    if (!host.empty()) hosts_.add(host);
  }
  zone_.set_serial(static_cast<std::uint32_t>(step.revision.value()));
  is_known_ = true;  // the first step has all records
  has_changed_ = true;
  changed_();
}

void DnsService::maintain() {
  hosts_.refresh();
  if (std::exchange(has_changed_, false)) log_new_problems();
  maintenance_.expires_after(maintain_every);
  maintenance_.async_wait([this](std::error_code cancelled) {
    if (!cancelled) maintain();
  });
}

void DnsService::log_new_problems() {
  auto problems = zone_.problems();
  for (const auto& [key, problem] : problems) {
    const auto old = problems_.find(key);
    if (old != problems_.end() && old->second == problem) continue;
    // Records may contain line breaks and control characters.
    log_line(absl::StrReplaceAll(absl::Utf8SafeCHexEscape(key + ": " + problem), {{"\\'", "'"}}));
  }
  problems_ = std::move(problems);
}

void DnsService::fill(http::MetricsPage& page) const {
  page.gauge("conclave_discovery_dns_instances", "Registered instances", static_cast<double>(zone_.size()));
  page.gauge("conclave_discovery_dns_unserved_instances",
             "Instances with an address, name, tag or data centre that DNS cannot serve", static_cast<double>(problems_.size()));
  page.gauge("conclave_discovery_dns_unresolved_hosts", "Host names of instances whose latest lookup gave no address",
             static_cast<double>(hosts_.unresolved()));
  page.gauge("conclave_discovery_dns_kept_instances", "Instances that are kept although their agents have vanished",
             static_cast<double>(view_.kept_instances()));
  const auto age = view_.age();
  if (age)
    page.gauge("conclave_discovery_dns_view_age_seconds", "Time since the cluster last confirmed that the answers are current",
               std::chrono::duration<double>(*age).count());
  page.gauge("conclave_discovery_dns_stale", "1 if the cluster has not confirmed the answers for 5 seconds",
             view_.is_stale() ? 1 : 0);
}

}  // namespace conclave::discovery
