#include "recipes/recipe_oracle.hpp"

#include "core/trace.hpp"

namespace conclave::sim {

void RecipeOracle::acquired(const std::string& thing, std::uint64_t capacity, Endpoint client, const recipes::core::PlacePtr& place,
                            std::uint64_t weight) {
  ++acquisitions_;
  auto& beliefs = beliefs_[thing];
  std::erase_if(beliefs, [](const Belief& belief) { return belief.place.expired(); });
  beliefs.push_back({client, place, weight, capacity});
  std::multimap<Revision, const Belief*> holders;
  for (const Belief& belief : beliefs)
    if (const auto other = belief.place.lock(); other && (other == place || other->is_kept()))
      holders.emplace(other->token(), &belief);
  // The response may be so late that a semaphore has grown and admitted later holders. Each counts those ahead of it.
  std::uint64_t held = 0;
  std::string who;
  for (const auto& [token, holder] : holders) {
    held += holder->weight;
    who += " " + std::to_string(holder->client) + " (token " + to_string(token) + ", " + std::to_string(holder->weight) + " of " +
           std::to_string(holder->capacity) + ")";
    require(held <= holder->capacity, [&] {
      return "client " + std::to_string(client) + " acquires " + thing + ", and all these believe to have it:" + who;
    });
  }
}

std::shared_ptr<bool> RecipeOracle::held_after_delay(const std::string& thing, Duration delay, Endpoint client,
                                                     std::function<Duration()> since_lost) {
  for (const Delayed& before : delayed_[thing]) {
    if (*before.given_back) continue;
    const Duration since = before.since_lost();
    require(since >= delay, [&] {
      return "client " + std::to_string(client) + " has " + thing + " " + std::to_string(since.count()) + " ns after client " +
             std::to_string(before.client) + " lost it, which is less than the lock delay";
    });
  }
  const auto given_back = std::make_shared<bool>(false);
  delayed_[thing] = {Delayed{client, std::move(since_lost), given_back}};
  return given_back;
}

void RecipeOracle::guarded(const std::string& thing, Revision at, Revision token) { tokens_[thing][at] = token; }

void RecipeOracle::judge() const {
  for (const auto& [thing, writes] : tokens_) {
    Revision last;
    for (const auto& [at, token] : writes) {
      require(token >= last, [&] {
        return "a write at revision " + to_string(at) + " under token " + to_string(token) + " of " + thing +
               " comes after one under " + to_string(last);
      });
      last = token;
    }
  }
}

}  // namespace conclave::sim
