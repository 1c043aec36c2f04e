#pragma once

#include <memory>
#include <utility>

#include "conclave/client_loop.hpp"
#include "conclave/recipes_core/call.hpp"
#include "errors.hpp"
#include "tags.hpp"

namespace conclave::c {

/// Lets a recipe on the client's thread hand work to the program through a tag, and wait for conclave_tag_answer.
class Dialogue {
 public:
  using Answer = Result<std::vector<Op>>;

  Dialogue(std::shared_ptr<ClientLoop> loop, conclave_tag tag) : loop_(std::move(loop)), user_(conclave_tag_user(tag)) {}

  /// Opens the tag, and returns what cancels the recipe.
  [[nodiscard]] static std::stop_token open(const std::shared_ptr<Dialogue>& self) {
    const auto on_answer = [self](Answer answer) {
      self->loop_->post([self, answer = std::move(answer)] { self->settle(answer); });
    };
    return open_tag(self->user_, TagUse::stream, {.on_answer = on_answer});
  }

  /// Waits for the answer to the completion that was just delivered. An error if the tag is abandoned or the client closes.
  static recipes::core::Task<Answer> answer(std::shared_ptr<Dialogue> self) {
    if (self->ended_) co_return fail(*self->ended_);
    const auto promise = self->pending_ = std::make_shared<recipes::core::Promise<Answer>>();
    const recipes::core::Timer on_close(*self->loop_, Instant::max(), [dialogue = self.get()] {
      dialogue->settle(fail(Errc::shutting_down, "the client is closed"));
    });
    Answer result = co_await promise->wait();
    co_return result;
  }

  /// On the client's thread. An error is also the answer to all later questions.
  void settle(const Answer& answer) {
    if (!answer) ended_ = answer.error();
    if (const auto promise = std::exchange(pending_, nullptr)) promise->set(answer);
  }
  void tell(Completion completion) const { deliver(user_, std::move(completion)); }
  template <class T>
  void finish(conclave_completion_kind kind, const Result<T>& outcome, conclave_revision revision = 0) const {
    conclave_error error;
    outcome ? report_success(&error) : report(&error, outcome.error());
    Completion last(kind, &error);
    last.fields.revision = revision;
    last.fields.last = true;
    tell(std::move(last));
  }

 private:
  const std::shared_ptr<ClientLoop> loop_;
  void* const user_;
  std::shared_ptr<recipes::core::Promise<Answer>> pending_;
  std::optional<Error> ended_;
};

}  // namespace conclave::c
