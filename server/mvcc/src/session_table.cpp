#include "session_table.hpp"

#include <algorithm>

#include "conclave/base/assert.hpp"
#include "outcome.hpp"

namespace conclave::mvcc {

void SessionTable::open(LeaseId id, std::uint64_t nonce) {
  const bool added = sessions_.try_emplace(id).second;
  CONCLAVE_ASSERT(added);
  if (nonce != 0) by_nonce_.emplace(nonce, id);
}

SessionTable::Session& SessionTable::existing(LeaseId id) {
  const auto found = sessions_.find(id);
  CONCLAVE_ASSERT(found != sessions_.end());
  return found->second;
}

std::vector<RequestSeq> SessionTable::close(LeaseId id, std::uint64_t nonce) {
  std::vector<RequestSeq> gone;
  for (const auto& [sequence, outcome] : existing(id).outcomes) {
    gone.push_back(sequence);
    digest_ -= digest_of(id, sequence, *outcome, texts_);
  }
  sessions_.erase(id);
  by_nonce_.erase(std::pair(nonce, id));
  return gone;
}

std::vector<LeaseId> SessionTable::opened_with(std::uint64_t nonce) const {
  std::vector<LeaseId> ids;
  for (auto next = by_nonce_.lower_bound(std::pair(nonce, LeaseId())); next != by_nonce_.end() && next->first == nonce; ++next)
    ids.push_back(next->second);
  std::ranges::reverse(ids);
  return ids;
}

ResponsePtr SessionTable::outcome(LeaseId id, RequestSeq sequence) const {
  const auto session = sessions_.find(id);
  if (session == sessions_.end()) return nullptr;
  const auto found = session->second.outcomes.find(sequence);
  return found == session->second.outcomes.end() ? nullptr : found->second;
}

void SessionTable::forget(LeaseId id, Session& session, RequestSeq sequence, const Response& outcome) {
  digest_ -= digest_of(id, sequence, outcome, texts_);
  session.read_bytes -= mvcc::read_bytes(outcome);
}

void SessionTable::remember(LeaseId id, RequestSeq sequence, ResponsePtr outcome) {
  Session& session = existing(id);
  ResponsePtr& place = session.outcomes[sequence];
  if (place) forget(id, session, sequence, *place);
  digest_ += digest_of(id, sequence, *outcome, texts_);
  session.read_bytes += mvcc::read_bytes(*outcome);
  place = std::move(outcome);
}

std::vector<RequestSeq> SessionTable::forget_below(LeaseId id, RequestSeq first) {
  Session& session = existing(id);
  std::vector<RequestSeq> gone;
  const auto end = session.outcomes.lower_bound(first);
  for (auto next = session.outcomes.begin(); next != end; ++next) {
    gone.push_back(next->first);
    forget(id, session, next->first, *next->second);
  }
  session.outcomes.erase(session.outcomes.begin(), end);
  return gone;
}

std::size_t SessionTable::read_bytes(LeaseId id) const {
  const auto found = sessions_.find(id);
  CONCLAVE_ASSERT(found != sessions_.end());
  return found->second.read_bytes;
}

void SessionTable::count_texts(bool counted) {
  const Texts texts = counted ? Texts::count : Texts::left_out;
  if (texts == texts_) return;
  texts_ = texts;
  digest_ = digest_of_outcomes();
}

void SessionTable::each(const std::function<void(const OutcomeRow&)>& visit) const {
  for (const auto& [id, session] : sessions_) {
    for (const auto& [sequence, outcome] : session.outcomes) visit({id, sequence, outcome});
  }
}

std::uint64_t SessionTable::digest_of_outcomes() const {
  std::uint64_t digest = 0;
  each([&](const OutcomeRow& row) { digest += digest_of(row.session, row.sequence, *row.response, texts_); });
  return digest;
}

void SessionTable::check_invariants() const {
  CONCLAVE_ASSERT(digest_of_outcomes() == digest_);
  for (const auto& [id, session] : sessions_) {
    std::size_t bytes = 0;
    for (const auto& [sequence, outcome] : session.outcomes) bytes += mvcc::read_bytes(*outcome);
    CONCLAVE_ASSERT(bytes == session.read_bytes);
  }
  for (const auto& [nonce, id] : by_nonce_) CONCLAVE_ASSERT(nonce != 0 && contains(id));
}

}  // namespace conclave::mvcc
