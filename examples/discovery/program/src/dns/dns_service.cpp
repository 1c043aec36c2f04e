#include "dns_service.hpp"

#include <asio/post.hpp>
#include <random>

#include "conclave/discovery_core/services.hpp"
#include "connection.hpp"

namespace conclave::discovery {
namespace {

constexpr auto confirm_every = std::chrono::seconds(1);
constexpr auto stale_after = std::chrono::seconds(5);

}  // namespace

DnsService::DnsService(asio::io_context& io, Client& client, DnsZone zone, std::function<void()> changed)
    : zone_(std::move(zone)), random_(std::random_device()()), changed_(std::move(changed)) {
  recipes::CachedViewOptions options;
  options.confirm_every = confirm_every;
  options.on_change = [this, &io](const recipes::ViewStep& step) { asio::post(io, [this, step] { take(step); }); };
  view_ = std::make_unique<recipes::CachedView>(client, std::string(services_prefix), std::move(options));
  view_->ready([this, &io](const Result<void>& ready) {
    if (!ready) return say("services cannot be read: " + ready.error().message());
    asio::post(io, [this] {
      is_known_ = true;
      changed_();
    });
  });
}

DnsAnswer DnsService::resolve(const Labels& name, std::uint16_t type) {
  if (is_known_) return zone_.answer(name, type, random_);
  return {ResponseCode::failed, false, {}, {}, {}};
}

void DnsService::take(const recipes::ViewStep& step) {
  for (const recipes::ViewChange& change : step.changes) zone_.apply(change.key, change.after ? &change.after->value : nullptr);
  zone_.set_serial(static_cast<std::uint32_t>(step.revision.value()));
  changed_();
}

void DnsService::fill(http::MetricsPage& page) const {
  page.gauge("conclave_discovery_dns_instances", "Instances that are known", static_cast<double>(zone_.size()));
  const auto age = view_->age();
  if (age)
    page.gauge("conclave_discovery_dns_view_age_seconds", "How old the answers are at most",
               std::chrono::duration<double>(*age).count());
  page.gauge("conclave_discovery_dns_stale", "1 while the cluster does not confirm the answers",
             !age || *age > stale_after ? 1 : 0);
}

}  // namespace conclave::discovery
