#include "supervisor.hpp"

#include <systemd/sd-daemon.h>

#include <future>

#include "conclave/posix/signals.hpp"
#include "conclave/recipes_core/place.hpp"

namespace conclave::scheduler {
namespace {

using RightsCheck = std::future<Result<Reply>>;

constexpr milliseconds rights_timeout(5000);
constexpr milliseconds rights_retry_delay(1000);
constexpr milliseconds rights_poll_interval(20);
constexpr milliseconds end_poll_interval(500);

/// Reads and deletes a key under each of the two prefixes. No job has this name, so nothing changes.
RightsCheck check_rights(const Session& session) {
  Txn txn;
  for (const std::string& key : {session.keys().job(".rights"), session.keys().run(".rights", 0)})
    txn.then(recipes::core::row_of(key)).then(DeleteOp{conclave::Keys::one(key), false});
  const auto promise = std::make_shared<std::promise<Result<Reply>>>();
  RightsCheck check = promise->get_future();
  recipes::run<Reply>(
      session.base().loop, recipes::Wait{rights_timeout, {}},
      [hub = session.base().hub, txn](recipes::core::Call call) {
        return recipes::core::execute(hub->store(), Write{txn, {}}, std::move(call));
      },
      [promise](Result<Reply> reply) { promise->set_value(std::move(reply)); });
  return check;
}

bool is_answered(const RightsCheck& check, milliseconds patience) { return check.wait_for(patience) == std::future_status::ready; }

bool is_denied(const Result<Reply>& reply) { return !reply && reply.error().code == Errc::permission_denied; }

/// True if the request did not get as far as the check of its rights.
bool is_inconclusive(const Error& error) {
  return recipes::core::may_pass(error.code) || error.code == Errc::deadline_exceeded || error.code == Errc::unauthenticated;
}

std::string denial_text(const Session& session, const Error& error) {
  return error.message() + "; the user needs readwrite on the prefixes /conclave/scheduler/" + session.scheduler() +
         "/, /conclave/scheduler-run/" + session.scheduler() + "/ and /conclave/gone/conclave/scheduler/" + session.scheduler() +
         "/";
}

}  // namespace

Supervisor::Supervisor() { posix::block_signals({SIGTERM, SIGINT}); }

std::optional<Supervisor::End> Supervisor::await_end(milliseconds patience) const {
  if (const auto signal = posix::wait_for_signal({SIGTERM, SIGINT}, patience)) return *signal == SIGINT ? End::stop : End::restart;
  return std::nullopt;
}

std::optional<Supervisor::End> Supervisor::await_rights(const Session& session) const {
  bool was_denied = false;
  while (true) {
    RightsCheck check = check_rights(session);
    while (!is_answered(check, rights_poll_interval))
      if (const auto end = await_end(milliseconds(0))) return end;
    const Result<Reply> reply = check.get();
    if (reply || !(is_denied(reply) || is_inconclusive(reply.error()))) break;
    if (is_denied(reply) && !std::exchange(was_denied, true)) print_notice("cannot start: " + denial_text(session, reply.error()));
    if (const auto end = await_end(rights_retry_delay)) return end;
  }
  if (was_denied) print_notice("starting: the user now has the rights");
  return std::nullopt;
}

Supervisor::End Supervisor::run(const Session& session, milliseconds check_every, std::function<void()> start,
                                const std::function<bool()>& is_finished) const {
  // Before the cluster is reached: a machine must finish booting while the cluster is down.
  static_cast<void>(sd_notify(0, "READY=1"));
  if (const auto end = await_rights(session)) return *end;
  session.base().loop->post(std::move(start));
  RightsCheck check;
  auto checked_at = std::chrono::steady_clock::now();
  while (true) {
    if (const auto end = await_end(end_poll_interval)) return *end;
    if (is_finished()) return End::finished;
    if (check.valid() && is_answered(check, milliseconds(0))) {
      if (const Result<Reply> reply = check.get(); is_denied(reply)) {
        print_notice("exiting: " + denial_text(session, reply.error()));
        return End::permission_denied;
      }
    }
    if (const auto now = std::chrono::steady_clock::now(); !check.valid() && now - checked_at >= check_every) {
      checked_at = now;
      check = check_rights(session);
    }
  }
}

}  // namespace conclave::scheduler
