#include "login.hpp"

namespace conclave::client {

bool Login::opens(LinkId link) const {
  return shared_.options.user.empty() || (link == link_ && (state_ == State::assumed || state_ == State::done));
}

bool Login::is_due(LinkId link, bool wanted) const {
  if (shared_.options.user.empty() || shared_.now < not_before_ || (refusals_ > 0 && !wanted)) return false;
  return link != link_ || state_ == State::none;
}

Result<Bytes> Login::begin(LinkId link, std::uint64_t wire_id) {
  link_ = link;
  wire_id_ = wire_id;
  showed_token_ = !token_.empty();
  if (showed_token_) {
    state_ = State::assumed;
    return shared_.encoder.login(wire_id, {}, {}, token_);
  }
  state_ = State::asked;
  auto password = shared_.options.password ? shared_.options.password() : Result<std::string>();
  if (password) return shared_.encoder.login(wire_id, shared_.options.user, *password, {});
  state_ = State::none;
  pause();
  return fail(password.error());
}

/// The client keeps the namespace of its first login, because its locks and watches have their keys there.
void Login::on_done(LinkId link, const WireLoggedIn& answer) {
  token_ = answer.token;
  refusals_ = 0;
  if (!std::exchange(has_home_, true)) shared_.home.move_to(answer.home);
  if (link == link_) state_ = State::done;
}

std::optional<Error> Login::on_refused(LinkId link, const Error& why) {
  if (link != link_) return std::nullopt;
  state_ = State::none;
  if (showed_token_ && why.code == Errc::unauthenticated) {
    token_.clear();
    return std::nullopt;
  }
  pause();
  if (worth_retrying(why.code) || certainty(why.code) == Certainty::unknown) return std::nullopt;
  return why;
}

void Login::on_link_lost(LinkId link) {
  if (link == link_) state_ = State::none;
}

void Login::on_unknown_caller(LinkId link, std::uint64_t wire_id) {
  if (link != link_ || wire_id < wire_id_) return;  // sent before the last login
  if (state_ == State::assumed) state_ = State::asked;
  if (state_ != State::done) return;
  state_ = State::none;
  token_.clear();
}

void Login::pause() { not_before_ = shared_.now + shared_.pause(refusals_++); }

std::optional<Instant> Login::next_deadline(LinkId link, bool wanted) const {
  const bool waits = not_before_ > shared_.now && wanted && !opens(link) && (link != link_ || state_ == State::none);
  return waits ? std::optional(not_before_) : std::nullopt;
}

}  // namespace conclave::client
