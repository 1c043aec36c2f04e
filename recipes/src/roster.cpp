#include "roster.hpp"

#include <algorithm>

#include "conclave/recipes_core/discovery.hpp"
#include "service_convert.hpp"

namespace conclave::recipes {
namespace {

constexpr std::uint64_t round_length = std::uint64_t{1} << 32U;
/// So that a turn's place within its round fits 64 bits.
constexpr std::uint64_t turns_max = round_length - 1;

}  // namespace

Roster::Roster(std::string directory, const DiscoveryOptions& options, std::uint64_t seed)
    : directory_(std::move(directory)),
      tag_(options.tag),
      is_weighted_(options.pick_by == PickBy::weight),
      keeps_list_(options.on_change != nullptr),
      prng_(seed) {}

Roster::Time Roster::Entry::next() const {
  const std::uint64_t offset = first.offset + taken % turns * round_length / turns;
  return {first.round + taken / turns + offset / round_length, offset % round_length};
}

void Roster::take(const core::MirrorChange& change) {
  std::vector<std::pair<std::string, std::optional<ServiceInstance>>> parsed;
  for (const core::KeyChange& key : change.keys) {
    auto& [id, instance] = parsed.emplace_back(key.key.substr(directory_.size()), std::nullopt);
    auto found = key.after ? core::instance_in(*key.after, directory_) : std::nullopt;
    if (found && (tag_.empty() || std::ranges::find(found->record.tags, tag_) != found->record.tags.end()))
      instance = instance_of(id, std::move(found->record));
  }
  const std::lock_guard lock(mutex_);
  for (auto& [id, instance] : parsed) {
    if (keeps_list_) update_list(id, instance);
    set(id, std::move(instance));
  }
}

void Roster::set(const std::string& id, std::optional<ServiceInstance> instance) {
  Entry& entry = entries_[id];
  const std::uint64_t weight = is_weighted_ && instance ? std::min<std::uint64_t>(instance->weight, turns_max) : 1;
  const std::uint64_t turns = instance && instance->state == InstanceState::up ? weight : 0;
  if (turns != entry.turns) {
    if (entry.turns != 0) line_.erase({entry.next(), &entry});
    entry.turns = turns;
    entry.taken = 0;
    if (turns != 0) {
      entry.first = {now_.round, now_.offset + 1 + prng_.below(round_length / turns)};
      line_.emplace(entry.next(), &entry);
    }
  }
  if (instance) {
    entry.instance = std::move(*instance);
  } else {
    entries_.erase(id);
  }
}

void Roster::update_list(const std::string& id, const std::optional<ServiceInstance>& instance) {
  const auto place = std::ranges::lower_bound(list_, id, {}, &ServiceInstance::id);
  const bool is_known = place != list_.end() && place->id == id;
  if (instance && is_known) *place = *instance;
  if (instance && !is_known) list_.insert(place, *instance);
  if (!instance && is_known) list_.erase(place);
}

std::vector<ServiceInstance> Roster::all() const {
  const std::lock_guard lock(mutex_);
  std::vector<ServiceInstance> instances;
  instances.reserve(entries_.size());
  for (const auto& [id, entry] : entries_) instances.push_back(entry.instance);
  return instances;
}

std::optional<ServiceInstance> Roster::pick() {
  const std::lock_guard lock(mutex_);
  if (line_.empty()) return std::nullopt;
  auto turn = line_.extract(line_.begin());
  Entry& entry = *turn.value().second;
  now_ = turn.value().first;
  ++entry.taken;
  turn.value().first = entry.next();
  line_.insert(std::move(turn));
  return entry.instance;
}

}  // namespace conclave::recipes
