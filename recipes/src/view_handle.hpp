#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "conclave/callback_gate.hpp"
#include "conclave/recipes/own/run.hpp"
#include "conclave/recipes_core/cached_view.hpp"

namespace conclave::recipes {

/// A view that runs on its client's thread from now until this goes. What `changed` does has ended by then, unless this goes within
/// it.
class ViewHandle {
 public:
  using Changed = std::function<void(const core::MirrorChange&)>;
  /// If `changed` calls the program, the whole view runs as the program's callbacks, so that the mirror stands still during each
  /// step, and a slow program pauses the watch. Else it runs in the loop.
  ViewHandle(Client& client, std::string prefix, std::chrono::milliseconds confirm_every, Changed changed, bool calls_program,
             std::function<void(const Error&)> on_error);
  ~ViewHandle();
  ViewHandle(const ViewHandle&) = delete;
  ViewHandle& operator=(const ViewHandle&) = delete;

  /// Both succeed only after `changed` has returned from what they waited for.
  void ready(std::function<void(Result<void>)> done, const Wait& wait) const;
  void sync(std::function<void(Result<Revision>)> done, const Wait& wait) const;

  [[nodiscard]] const std::shared_ptr<ClientLoop>& loop() const { return loop_; }
  /// In a forked child nothing keeps the view current, and its locks may belong to threads of the parent.
  [[nodiscard]] bool in_child() const { return forks_.in_child(); }
  /// Empty in a forked child.
  [[nodiscard]] const core::Mirror& mirror() const { return in_child() ? nothing_ : view_->mirror(); }
  [[nodiscard]] Result<void> check_known() const {
    return in_child() ? fail(Errc::shutting_down, "the view belongs to the parent of this forked process") : view_->check_known();
  }
  [[nodiscard]] const std::string& prefix() const { return view_->prefix(); }
  [[nodiscard]] std::optional<std::chrono::milliseconds> age() const;

 private:
  std::shared_ptr<ClientLoop> loop_;
  std::shared_ptr<ClientLoop> view_loop_;
  core::ViewPtr view_;
  std::shared_ptr<std::atomic<bool>> has_told_ = std::make_shared<std::atomic<bool>>(false);  // the first listing
  CallbackGate gate_;
  ForkDetector forks_;
  core::Mirror nothing_;
};

}  // namespace conclave::recipes
