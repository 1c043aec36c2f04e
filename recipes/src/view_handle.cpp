#include "view_handle.hpp"

namespace conclave::recipes {

ViewHandle::ViewHandle(Client& client, std::string prefix, std::chrono::milliseconds confirm_every, Changed changed,
                       std::function<void(const Error&)> on_error)
    : base_(client), view_(std::make_shared<core::View>(base_.hub->store(), std::move(prefix), client::clamp_span(confirm_every))) {
  base_.loop->post([view = view_, tell = changed ? teller_.pass(std::move(changed)) : nullptr,
                    refused = on_error ? teller_.pass(std::move(on_error)) : nullptr, hub = base_.hub] {
    // The subscription lasts as long as the view.
    const auto told = std::make_shared<std::pair<core::Subscription, core::Subscription>>();
    if (refused) told->second = view->on_refusal(refused);
    told->first = view->on_change([tell, hub, mirror = &view->mirror()](const core::MirrorChange& change) {
      if (tell) tell(*mirror, change);
    });
    view->keep(told);
    view->start();
  });
}

ViewHandle::~ViewHandle() {
  teller_.close();
  base_.loop->post([view = view_, hub = base_.hub] { view->stop(); });
}

std::optional<std::chrono::milliseconds> ViewHandle::age() const {
  const auto at = view_->confirmed_at();
  if (!at) return std::nullopt;
  return std::chrono::ceil<std::chrono::milliseconds>(base_.loop->now() - *at);
}

}  // namespace conclave::recipes
