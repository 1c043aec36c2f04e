#include "clash_report.hpp"

#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/redirect_error.hpp>
#include <asio/use_awaitable.hpp>
#include <utility>

#include "command_line.hpp"
#include "conclave/client_asio.hpp"
#include "records.hpp"

namespace conclave::discovery {
namespace {

constexpr std::chrono::milliseconds clash_removal_timeout{3000};

}  // namespace

ClashReport::ClashReport(asio::io_context& io, Client& client, InstanceName name, recipes::core::ServiceRecord record)
    : client_(client), name_(std::move(name)), record_(std::move(record)), timer_(io) {}

void ClashReport::start(const Ptr& self, std::chrono::milliseconds ttl) {
  asio::co_spawn(self->timer_.get_executor(), keep(self, ttl), asio::detached);
}

asio::awaitable<void> ClashReport::end(Ptr self) {
  self->has_ended_ = true;
  self->timer_.cancel();
  co_await self->revoke();
}

asio::awaitable<void> ClashReport::keep(Ptr self, std::chrono::milliseconds ttl) {
  bool has_logged = false;
  while (!self->has_ended_) {
    self->timer_.expires_after(ttl / 3);
    co_await self->renew();
    if (self->lease_.is_zero() && !self->has_ended_) {
      const Result<void> written = co_await self->write(ttl);
      if (!written && !std::exchange(has_logged, true))
        log_line("cannot store the id clash below " + std::string(clashes_prefix) + ": " + written.error().message());
    }
    if (self->has_ended_) break;
    std::error_code ignored;
    co_await self->timer_.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
  }
  // end() may have come during a write
  co_await self->revoke();
}

asio::awaitable<Result<void>> ClashReport::write(std::chrono::milliseconds ttl) {
  Write grant{Write::LeaseGrant{LeaseId(), ttl, record_.owner, "id clash"}};
  const auto granted = co_await async_execute<LeaseGranted>(client_, std::move(grant), ttl, asio::use_awaitable);
  if (!granted) co_return fail(granted.error());
  const std::string key = key_of(name_, clashes_prefix) + "/" + std::to_string(granted->id.value());
  Write put{PutOp{key, recipes::core::to_json(record_), granted->id}};
  const auto stored = co_await async_execute<PutResult>(client_, std::move(put), ttl, asio::use_awaitable);
  if (!stored) co_return fail(stored.error());
  lease_ = granted->id;
  co_return Result<void>();
}

asio::awaitable<void> ClashReport::renew() {
  if (lease_.is_zero()) co_return;
  Write request{Write::LeaseRenew{{lease_}}};
  const auto renewed = co_await async_execute<LeaseRenewed>(client_, std::move(request), std::nullopt, asio::use_awaitable);
  if (renewed && (renewed->rows.empty() || renewed->rows.front().ttl.count() == 0)) lease_ = LeaseId();
}

asio::awaitable<void> ClashReport::revoke() {
  if (lease_.is_zero()) co_return;
  Write request{Write::LeaseRevoke{std::exchange(lease_, LeaseId())}};
  (void)co_await async_execute<LeaseRevoked>(client_, std::move(request), clash_removal_timeout, asio::use_awaitable);
}

}  // namespace conclave::discovery
