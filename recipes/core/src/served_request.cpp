#include <algorithm>

#include "conclave/recipes_core/served.hpp"

namespace conclave::recipes::core {

Task<Result<LeaseId>> Receipts::lease_for(Store& store, std::size_t keys, Call call) {
  constexpr std::chrono::minutes use_for{1};
  constexpr std::size_t keys_max = 10'000;  // so that the receipts of a busy minute do not all expire at once
  if (lease_.is_zero() || store.now() >= use_until_ || keys_ + keys > keys_max) {
    const Instant sent = store.now();
    Result<LeaseId> granted = co_await grant_delay(store, receipt_life + use_for, "receipts of served recipes", std::move(call));
    if (!granted) co_return granted;
    lease_ = *granted;
    use_until_ = sent + use_for;
    keys_ = 0;
  }
  keys_ += keys;
  co_return lease_;
}

Task<Result<Reply>> Receipts::write(Store& store, Write write, PutOp receipt, Need need, Call call) {
  const Call with_receipt = need == Need::required ? call : with_reserve(call, Reserve::none);
  Result<Reply> reply = fail(Errc::lease_not_found);
  for (int tries = 0; tries < 2 && !reply && reply.error().code == Errc::lease_not_found; ++tries) {
    if (tries > 0) forget();
    const Result<LeaseId> lease = co_await lease_for(store, 1, with_receipt);
    if (!lease) {
      reply = fail(lease.error());
      break;
    }
    Write whole = write;
    receipt.lease = *lease;
    std::get<Txn>(whole.body).then(receipt);
    reply = co_await execute(store, std::move(whole), with_receipt);
  }
  if (reply || need == Need::required || reply.error().code != Errc::no_space) co_return reply;
  co_return co_await execute(store, std::move(write), call);
}

Result<void> served::check_request_id(std::string_view id) {
  constexpr std::size_t bytes_max = 64;
  const auto is_allowed = [](char c) { return c > ' ' && c <= '~' && c != '/' && c != '+'; };
  if (!id.empty() && id.size() <= bytes_max && std::ranges::all_of(id, is_allowed)) return {};
  return fail(Errc::invalid_argument, "request_id must be 1 to 64 ASCII characters without spaces, '/' and '+'; a UUID will do");
}

Unexpected served::not_acquired(const Error& why) {
  if (why.code == Errc::fenced) return fail(Errc::fenced, "not acquired: a hold in conclave-guard was lost or released");
  if (why.code == request_ended)
    return fail(request_ended, "not acquired: this request_id was released or has timed out; use a new one");
  if (why.code == lease_lost)
    return fail(request_ended, "not acquired: the lease ended while waiting, or the request was cancelled");
  return fail(request_ended, "not acquired: its turn did not come before the timeout");
}

bool served::is_final(Errc code) {
  return code == request_ended || code == Errc::invalid_argument || code == Errc::malformed || code == Errc::too_large ||
         code == Errc::lease_not_found || code == Errc::fenced || code == Errc::unauthenticated || code == Errc::permission_denied;
}

void served::Attempt::note_failure(const Error& error, const Wait& wait) const {
  const bool has_timeout = call.no_wait || call.deadline != Instant::max();
  if (on_abandoned && has_timeout && !is_final(error.code)) on_abandoned(*this, wait);
}

Result<HubPtr> served::Attempt::hub_for(const std::string& directory, milliseconds hold_for) const {
  if (lease.is_zero()) return fail(Errc::invalid_argument, "lease is missing; grant one with etcd's LeaseGrant, and keep it alive");
  if (auto valid = check_request_id(request_id); !valid) return fail(valid.error());
  // With the length, no name is the beginning of another.
  const std::string name = to_string(lease) + "-" + std::to_string(request_id.size()) + "-" + request_id;
  return std::make_shared<Hub>(*store, ServedRequest{lease, name, directory + name, receipts, hold_for, guards});
}

}  // namespace conclave::recipes::core
