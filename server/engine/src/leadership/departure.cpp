#include "departure.hpp"

namespace conclave::engine {

/// The request follows the term by a tick, and not before the term is durable: until then raft holds the message back.
void Departure::tick(std::span<const MemberId> connected) {
  if (phase_ == Phase::begins) {
    context_.core.tell_term();
    phase_ = Phase::term_sent;
  } else if (phase_ == Phase::term_sent && context_.core.is_term_durable()) {
    for (const MemberId peer : connected) {
      const std::uint64_t request_id = context_.prng.next();
      pending_[peer] = request_id;
      context_.ports.peers.send(peer, ReadIndexAsk{request_id});
    }
    phase_ = Phase::waiting;
  }
}

void Departure::on_index_answer(MemberId from, std::uint64_t request_id) {
  const auto waiting = pending_.find(from);
  if (waiting != pending_.end() && waiting->second == request_id) pending_.erase(waiting);
}

void Departure::reset() {
  phase_ = Phase::begins;
  pending_.clear();
}

}  // namespace conclave::engine
