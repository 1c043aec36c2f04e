#include "page_address.hpp"

#include "conclave/base/lenient_json.hpp"
#include "conclave/program/process.hpp"
#include "conclave/recipes_core/hub.hpp"

namespace conclave::scheduler {
namespace {

constexpr milliseconds page_lease_ttl = seconds(30);

recipes::core::Detached keep_page_key(recipes::core::HubPtr hub, PutOp put) {
  using recipes::core::Call;
  auto& store = hub->store();
  const auto keeper = hub->keeper({page_lease_ttl, "scheduler api"});
  const auto never = std::make_shared<recipes::core::Signal>();
  recipes::core::KeptLeasePtr held;
  while (!store.is_closed()) {
    const Call call{store.now() + page_lease_ttl, never};
    const auto lease = co_await keeper->lease(call);
    if (lease && *lease != held) {
      put.lease = (*lease)->id();
      const Result<Reply> done = co_await recipes::core::execute(store, Write{put, {}}, call);
      if (done) held = *lease;
    }
    (void)co_await recipes::core::pause(store, page_lease_ttl, Call{Instant::max(), never});
  }
}

std::string host_in_url(const std::string& host) { return host.find(':') == std::string::npos ? host : "[" + host + "]"; }

}  // namespace

void publish_page_address(const Session& session, const std::string& host, std::uint16_t port, bool has_tls) {
  const std::string machine = program::host_name("localhost");
  const std::string port_suffix = ":" + std::to_string(port);
  const std::string url = (has_tls ? "https://" : "http://") + host_in_url(host) + port_suffix + "/";
  const PutOp put{session.keys().page(machine + port_suffix), lenient::text_of({{"host", machine}, {"url", url}})};
  session.base().loop->post([hub = session.base().hub, put] { keep_page_key(hub, put); });
}

}  // namespace conclave::scheduler
