#include "view_handle.hpp"

#include "conclave/recipes_core/waiting.hpp"

namespace conclave::recipes {
namespace {

/// The view's own timeout has the better message, so it gets a head start.
constexpr Duration own_timeout_lead = milliseconds(50);

/// Runs a task of the view among the program's callbacks. The call's deadline and stop do not wait for those.
template <class T>
core::Task<Result<T>> among_callbacks(std::shared_ptr<ClientLoop> loop, std::shared_ptr<ClientLoop> view_loop, Make<T> make,
                                      core::Call call) {
  core::Call own;
  own.deadline = call.deadline;
  if (call.deadline != Instant::max()) call.deadline += own_timeout_lead;
  call.no_wait = false;
  core::Waiting waiting(*loop, call);
  const auto result = std::make_shared<std::optional<Result<T>>>();
  const auto on_end = [loop, result, promise = waiting.promise()](Result<T> ended) {
    loop->post([result, promise, ended] {
      *result = ended;
      promise->set(true);
    });
  };
  view_loop->post([make, own, on_end] { core::start(make(own), on_end); });
  const Result<bool> woken = co_await waiting.wait();
  if (woken) co_return std::move(**result);
  view_loop->post([stop = own.stop] { stop->raise(); });
  co_return fail(loop->is_closed() ? loop->why_closed() : woken.error());
}

core::Task<Result<bool>> listed_already() { co_return true; }

}  // namespace

ViewHandle::ViewHandle(Client& client, std::string prefix, std::chrono::milliseconds confirm_every, Changed changed, bool calls_program,
                       std::function<void(const Error&)> on_error)
    : loop_(client.loop()->recipe_loop()),
      view_loop_(calls_program ? client.loop() : loop_),
      view_(std::make_shared<core::View>(*view_loop_, std::move(prefix), client::clamp_span(confirm_every))) {
  const auto on_step = [gate = calls_program ? gate_ : CallbackGate(), has_told = has_told_,
                        changed = std::move(changed)](const core::MirrorChange& change) {
    if (changed) gate.pass([&] { changed(change); });
    *has_told = true;
  };
  view_loop_->post([view = view_, on_step, refused = on_error ? gate_.queued(*loop_, std::move(on_error)) : nullptr] {
    // The subscription lasts as long as the view.
    const auto told = std::make_shared<std::pair<core::Subscription, core::Subscription>>();
    if (refused) told->second = view->on_refusal(refused);
    told->first = view->on_change(on_step);
    view->keep(told);
    view->start();
  });
}

ViewHandle::~ViewHandle() {
  gate_.close();
  view_loop_->post([view = std::move(view_)] { view->stop(); });
}

void ViewHandle::ready(std::function<void(Result<void>)> done, const Wait& wait) const {
  const Make<bool> listed = [view = view_](core::Call call) { return core::View::listed(view, std::move(call)); };
  const Make<bool> told = [loop = loop_, view_loop = view_loop_, has_told = has_told_, listed](core::Call call) {
    return *has_told ? listed_already() : among_callbacks(loop, view_loop, listed, std::move(call));
  };
  run_to_end(loop_, wait, view_loop_ == loop_ ? listed : told, std::move(done));
}

void ViewHandle::sync(std::function<void(Result<Revision>)> done, const Wait& wait) const {
  const Make<Revision> synced = [view = view_](core::Call call) { return core::View::sync(view, std::move(call)); };
  run<Revision>(loop_, wait, view_loop_ == loop_ ? synced : std::bind_front(among_callbacks<Revision>, loop_, view_loop_, synced),
                std::move(done));
}

std::optional<std::chrono::milliseconds> ViewHandle::age() const {
  const auto at = in_child() ? std::nullopt : view_->confirmed_at();
  if (!at) return std::nullopt;
  return std::chrono::ceil<std::chrono::milliseconds>(loop_->now() - *at);
}

}  // namespace conclave::recipes
