#include "departure.hpp"

namespace conclave::engine {

void Departure::begin() {
  if (since_) return;
  since_ = context_.now;
  context_.health.on_shutdown();
  proposals_.shut_down();
}

/// The request follows the term by a tick, and not before the term is durable: until then raft holds the message back.
void Departure::tick() {
  if (!since_) return;
  if (context_.core.is_leader()) {  // still, or again
    phase_ = Phase::begins;
    pending_.clear();
  } else if (phase_ == Phase::begins) {
    context_.core.tell_term();
    phase_ = Phase::term_sent;
  } else if (phase_ == Phase::term_sent && context_.core.is_term_durable()) {
    for (const MemberId peer : context_.peers.select(&PeerHealth::connected)) {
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

bool Departure::done() const {
  if (!since_) return false;
  const Duration waited = context_.now - *since_;
  if (waited >= 2 * context_.config.election_timeout) return true;
  const bool leads = context_.core.is_leader();
  if (leads && context_.core.membership().voters.size() > 1) return false;
  const bool peers_know = phase_ == Phase::waiting && pending_.empty();
  return (proposals_.idle() && (leads || peers_know)) || waited >= context_.config.election_timeout;
}

}  // namespace conclave::engine
