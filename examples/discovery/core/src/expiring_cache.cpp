#include "conclave/discovery_core/expiring_cache.hpp"

namespace conclave::discovery {
namespace {

constexpr std::size_t entry_bytes = 160;  // overhead of the containers per entry

}  // namespace

void ExpiringCache::erase(Entries::iterator entry) {
  bytes_ -= entry_bytes + entry->key.size() + entry->text.size();
  by_key_.erase(entry->key);
  entries_.erase(entry);
}

std::optional<ExpiringCache::Found> ExpiringCache::find(std::string_view key, Instant now) {
  const auto found = by_key_.find(key);
  if (found == by_key_.end()) return std::nullopt;
  const auto entry = found->second;
  if (entry->until <= now) {
    erase(entry);
    return std::nullopt;
  }
  entries_.splice(entries_.begin(), entries_, entry);
  return Found{entry->text, now - entry->since, entry->until};
}

void ExpiringCache::put(std::string_view key, std::string text, Instant now, Duration lifetime) {
  if (const auto old = by_key_.find(key); old != by_key_.end()) erase(old->second);
  const std::size_t bytes = entry_bytes + key.size() + text.size();
  if (bytes > bytes_max_ || lifetime <= Duration::zero()) return;
  while (bytes_ + bytes > bytes_max_) erase(std::prev(entries_.end()));
  entries_.push_front({std::string(key), std::move(text), now, now + lifetime});
  by_key_.emplace(entries_.front().key, entries_.begin());
  bytes_ += bytes;
}

namespace {

constexpr std::size_t replies_max = 16;        // per question
constexpr std::size_t renewal_every = 15;      // in queries; coprime to replies_max, so that every reply is served
constexpr std::size_t bytes_max = 16U << 20U;  // in total; beyond this the cache is cleared

}  // namespace

const std::string* ReplyCache::find(std::string_view question, Instant now) {
  const auto found = questions_.find(question);
  if (found == questions_.end() || found->second.generation != generation_) return nullptr;
  Question& known = found->second;
  const std::size_t number = known.asked++;
  if (known.replies.size() < replies_max || number % renewal_every == 0) return nullptr;
  const Reply& reply = known.replies[number % replies_max];
  return reply.until > now ? &reply.bytes : nullptr;
}

void ReplyCache::add(std::string_view question, std::string_view reply, Instant until) {
  if (bytes_ > bytes_max) {
    questions_.clear();
    bytes_ = 0;
  }
  auto found = questions_.find(question);
  if (found == questions_.end()) {
    found = questions_.emplace(question, Question()).first;
    bytes_ += question.size() + sizeof(Question);
  }
  Question& known = found->second;
  if (known.generation != generation_) {
    for (const Reply& old : known.replies) bytes_ -= old.bytes.size() + sizeof(Reply);
    known = {{}, generation_, 0, 0};
  }
  if (known.replies.size() < replies_max) {
    known.replies.push_back({std::string(reply), until});
    bytes_ += reply.size() + sizeof(Reply);
    return;
  }
  Reply& old = known.replies[known.renewed++ % replies_max];
  bytes_ = bytes_ - old.bytes.size() + reply.size();
  old = {std::string(reply), until};
}

}  // namespace conclave::discovery
