#include "engine_link.hpp"
#include <absl/cleanup/cleanup.h>
#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <utility>
#include "data_directory.hpp"

namespace conclave::lifecycle {

EngineLink::EngineLink(std::unique_ptr<RunningMember> member, const Options& options, SharedLifecycle& lifecycle, Doctor& doctor)
    : member_(std::move(member)), options_(options), doctor_(doctor) {
  const auto complete = [this, &lifecycle](PeerReport& report) {
    evidence::describe_engine(member_->engine(), report);
    add_last_write(options_, report);
    lifecycle.complete(report);
  };
  const auto take = [this](transport::OperatorCall call) {
    const bool lists = call.request.action == protocol::OperatorRequest::Action::clients;
    doctor_.take(
        std::move(call), full_view(), [this](engine::Event event) { member_->transport().post(std::move(event)); },
        lists ? member_->engine().clients() : engine::ClientList());
  };
  const auto on_caller = [this, &lifecycle](const ListedMember& caller) {
    if (!lifecycle.with([&](Lifecycle& machine) { return machine.note_visitor(caller, transport::Transport::clock()); })) return;
    const std::scoped_lock lock(mailbox_->mutex);
    mailbox_->has_new_visitor = true;
    mailbox_->changed.notify_all();
  };
  member_->transport().set_examiner({complete, take, on_caller});
}

OwnView EngineLink::full_view() const {
  OwnView view = view_of(member_->identity(), member_->engine());
  view.http_at_limit = member_->is_http_at_limit();
  view.administrators = administrators_in(member_->engine());
  add_last_write(options_, view.report);
  return view;
}

action::Stop::Outcome EngineLink::run() {
  // Also after an exception, or the other thread would wait for ever.
  const absl::Cleanup announce_end = [this] {
    const std::scoped_lock lock(mailbox_->mutex);
    mailbox_->ended = true;
    mailbox_->changed.notify_all();
  };
  action::Stop::Outcome end = member_->run();
  if (end.why.code == Errc::wrong_member) end.view = full_view();
  return end;
}

action::Observe::Outcome EngineLink::observe(const action::Observe& request) {
  if (std::exchange(has_rival_, request.has_rival) != request.has_rival)
    member_->transport().post(engine::RivalCluster{has_rival_});
  asio::post(member_->transport().io(), [this, mailbox = mailbox_] {
    const std::scoped_lock lock(mailbox->mutex);
    if (mailbox->ended) return;
    mailbox->observed = {view_of(member_->identity(), member_->engine())};
    for (const auto& [id, peer] : member_->transport().counters().peers) mailbox->observed->traffic[id] = peer.bytes_in;
    mailbox->changed.notify_all();
  });
  std::unique_lock lock(mailbox_->mutex);
  mailbox_->changed.wait(lock, [this] { return mailbox_->ended || mailbox_->observed; });
  if (mailbox_->ended) return {};
  action::Observe::Outcome observed = *std::exchange(mailbox_->observed, std::nullopt);
  lock.unlock();
  if (!observed.view.report.copies.front().serves) add_last_write(options_, observed.view.report);
  return observed;
}

void EngineLink::pause(Duration span) {
  std::unique_lock lock(mailbox_->mutex);
  mailbox_->changed.wait_for(lock, span, [this] { return mailbox_->ended || mailbox_->has_new_visitor; });
  mailbox_->has_new_visitor = false;
}

void EngineLink::stop(const Error& why) {
  asio::post(member_->transport().io(), [this, why, mailbox = mailbox_] {
    if (!mailbox->has_ended()) member_->leave(why);
  });
}

}  // namespace conclave::lifecycle
