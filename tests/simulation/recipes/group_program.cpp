#include "recipes/group_program.hpp"

#include <algorithm>

#include "conclave/recipes_core/election.hpp"
#include "conclave/recipes_core/multi_lock.hpp"
#include "conclave/recipes_core/names.hpp"
#include "conclave/recipes_core/update.hpp"
#include "engine/engine_cluster.hpp"

namespace conclave::sim {

using namespace recipes::core;

namespace {

const PartitionKeys group_keys{directory_of(kind::partition, "shards")};

std::string lock_directory(std::uint64_t number) { return directory_of(kind::lock, "l" + std::to_string(number)); }
std::string account(std::uint64_t number) { return "account/" + std::to_string(number); }

/// Moves one unit from the first account to the second, and leaves a receipt.
Task<Result<std::vector<Op>>> move_one(std::vector<std::string> keys, std::string id, Update::Values values) {
  std::vector<Op> changes;
  for (std::size_t i = 0; i < 2; ++i)
    changes.emplace_back(PutOp{keys[i], std::to_string((values[i] ? std::stol(values[i]->value) : 0) + (i == 0 ? -1 : 1))});
  changes.emplace_back(PutOp{"receipt/" + id, ""});
  co_return changes;
}

}  // namespace

GroupProgram::GroupProgram(EngineWorld& shared, SimClient& client, std::shared_ptr<GroupWorld> common)
    : MortalProgram(shared, client, 11000), common_(std::move(common)) {
  common_->owned[client.endpoint()] = 0;
}

GroupProgram::~GroupProgram() { end_life(); }

void GroupProgram::live(const LifePtr& life) {
  share_parts(life);
  lead(life);
  lock_several(life);
  if (prng_.chance(1, 2)) lock_several(life);
  transfer(life);
}

GroupProgram::Done GroupProgram::write_guarded(LifePtr life, std::string directory, PlacePtr place) {
  Write write;
  write.body = PutOp{"data" + directory, to_string(place->token())};
  write.guards.push_back(place->guard());
  const Result<Reply> reply = co_await execute(life->store, std::move(write), Call{life->store.now() + seconds(3)});
  if (!reply) co_return false;
  common_->oracle.guarded(directory, reply->header.revision, place->token());
  for (const auto& [key, created] : shared_.store.keys_at(directory, reply->header.revision))
    require(created >= place->token(), [&, other = key] { return "a guarded write succeeds while " + other + " is older"; });
  co_return true;
}

/// Stays a member after the work has stopped, so that the shares can be judged.
Detached GroupProgram::share_parts(LifePtr life) {
  while (is_current(life)) {
    const auto member =
        std::make_shared<PartitionMember>(life->hub, PartitionRequest{group_keys, common_->parts, life->keeper, "", seconds(2)});
    while (is_current(life) && (is_stopped() || !prng_.chance(1, 15))) {
      Result<AssignedPart> part = co_await PartitionMember::next(member, some_call(life));
      if (part && is_current(life)) work_on(life, std::move(*part));
    }
    (void)co_await PartitionMember::leave(member, some_call(life));
  }
}

Detached GroupProgram::work_on(LifePtr life, AssignedPart part) {
  common_->oracle.acquired("part " + part.name, 1, client_.endpoint(), part.place);
  ++common_->owned[client_.endpoint()];
  const bool is_deaf = prng_.chance(1, 10);  // it works on until the part is taken away, and writes once more
  while (is_current(life) && (is_deaf ? part.place->is_kept() : !part.stop.stop_requested())) {
    (void)co_await pause(life->store, prng_.between(milliseconds(100), seconds(2)), Call{});
    if (!goes_on(life)) continue;
    (void)co_await write_guarded(life, group_keys.owners(part.name), part.place);
    if (prng_.chance(1, 30)) break;
  }
  if (is_current(life)) --common_->owned[client_.endpoint()];
}

Detached GroupProgram::lead(LifePtr life) {
  const Election election(life->hub, life->keeper, directory_of(kind::election, "lead"), "");
  while (goes_on(life)) {
    LeaderLoop loop;
    loop.work = [this, life](PlacePtr place, std::shared_ptr<Signal> stop) {
      return serve_term(life, std::move(place), std::move(stop));
    };
    loop.stop_in_jeopardy = prng_.chance(1, 3);
    const Result<bool> led = co_await recipes::core::lead(election, std::move(loop), some_call(life));
    require(led || led.error().code != lease_lost, [] { return "a leader loop ends because a lease was lost"; });
    (void)co_await rest(life, 20);
  }
}

GroupProgram::Done GroupProgram::serve_term(LifePtr life, PlacePtr place, std::shared_ptr<Signal> stop) {
  common_->oracle.acquired("lead", 1, client_.endpoint(), place);
  const std::string directory = directory_of(kind::election, "lead");
  if (prng_.chance(1, 4)) {  // an operator deposes it
    Write erase;
    erase.body = DeleteOp{Keys::one(place->key()), false};
    place->stop_keeping();  // the next leader may be told before this one
    (void)co_await execute(life->store, std::move(erase), Call{life->store.now() + seconds(3)});
    co_return true;
  }
  while (goes_on(life) && !stop->raised() && !prng_.chance(1, 10)) {
    require(!place->lost().raised(), [] { return "the work of a leader is not stopped when the leadership is lost"; });
    (void)co_await write_guarded(life, directory, place);
    (void)co_await pause(life->store, prng_.between(Duration(0), seconds(1)), Call{Instant::max(), stop});
  }
  co_return true;
}

Detached GroupProgram::lock_several(LifePtr life) {
  while (goes_on(life)) {
    std::vector<std::string> directories;
    const std::uint64_t first = prng_.below(4), step = prng_.chance(1, 2) ? 1 : 3;
    for (std::uint64_t i = prng_.between(1, 3); i > 0; --i) directories.push_back(lock_directory((first + i * step) % 4));
    Result<std::vector<PlacePtr>> places = co_await lock_all(life->hub, life->keeper, directories, "", some_call(life));
    if (!is_current(life)) co_return;
    require(places || places.error().certainty() == Certainty::definite,
            [] { return "several locks end with an unknown outcome"; });
    for (std::size_t i = 0; places && i < places->size(); ++i)
      common_->oracle.acquired(directories[i], 1, client_.endpoint(), (*places)[i]);
    for (std::size_t i = 0; places && i < places->size(); ++i) {
      (void)co_await write_guarded(life, directories[i], (*places)[i]);
    }
    if (places) places->clear();
    (void)co_await rest(life, 40);
  }
}

Detached GroupProgram::transfer(LifePtr life) {
  while (goes_on(life)) {
    const std::string id = std::to_string(client_.endpoint()) + "-" + std::to_string(++updates_);
    const std::uint64_t from = prng_.below(3);
    Update change;
    change.keys = {account(from), account((from + prng_.between(1, 2)) % 3)};
    change.compute = [keys = change.keys, id](Update::Values values) { return move_one(keys, id, std::move(values)); };
    const Result<Revision> done = co_await update(life->store, std::move(change), some_call(life));
    if (!is_current(life)) co_return;
    if (done) common_->updated.insert(id);
    if (!done && done.error().certainty() == Certainty::definite) common_->not_updated.insert(id);
    (void)co_await rest(life, 20);
  }
}

/// All programs want all locks, each in another order.
Detached GroupProgram::prove_locks(LifePtr life) {
  std::vector<std::string> directories;
  for (std::uint64_t i = 0; i < 4; ++i) directories.push_back(lock_directory((client_.endpoint() + i) % 4));
  const Result<std::vector<PlacePtr>> places =
      co_await lock_all(life->hub, life->keeper, directories, "", Call{life->store.now() + seconds(40)});
  if (!is_current(life)) co_return;
  require(places.has_value(),
          [&] { return "liveness: several locks cannot be taken in a healed cluster: " + places.error().message(); });
  proven();
}

/// In a healed cluster every part gets an owner, and the shares differ by one at most.
bool GroupProgram::alive() const {
  std::size_t sum = 0;
  for (const auto& [client, count] : common_->owned) sum += count;
  const std::size_t share = common_->parts.size() / common_->owned.size();
  const std::size_t own = common_->owned.at(client_.endpoint());
  return MortalProgram::alive() && sum == common_->parts.size() && (own == share || own == share + 1);
}

void GroupProgram::judge_parts() const {
  std::map<std::string, int> owners;
  for (const auto& batch : shared_.store.reference())
    for (const auto& event : batch.events) {
      if (!event.key.starts_with(group_keys.owners())) continue;
      const std::string part = event.key.substr(0, event.key.rfind("//"));
      require((owners[part] += event.deleted ? -1 : 1) <= 1,
              [&] { return part + " has two owners at revision " + to_string(batch.revision); });
    }
}

void GroupProgram::judge_accounts() const {
  const Revision newest(shared_.store.reference().size());
  long sum = 0;
  for (const auto& [key, row] : shared_.store.rows_at("account/", newest)) sum += std::stol(row.value);
  require(sum == 0, [&] { return "updates have made " + std::to_string(sum) + " units out of nothing"; });
  const auto receipts = shared_.store.rows_at("receipt/", newest);
  for (const auto& [key, row] : receipts)
    require(row.version == 1 && !common_->not_updated.contains(key.substr(key.find('/') + 1)),
            [&, which = key] { return which + " is of an update that was applied twice, or failed for certain"; });
  for (const std::string& id : common_->updated)
    require(receipts.contains("receipt/" + id), [&] { return "the update " + id + " succeeded and was not applied"; });
}

void GroupProgram::judge(Revision) const {
  common_->oracle.judge();
  judge_parts();
  judge_accounts();
}

void run_group_world(World& world, const RunOptions& options) {
  const auto common = std::make_shared<GroupWorld>();
  for (std::uint64_t part = world.stream(11).between(1, 9); part > 0; --part) common->parts.push_back("p" + std::to_string(part));
  std::sort(common->parts.begin(), common->parts.end());
  const auto make = [&](EngineWorld& shared, SimClient& client, test::History&) {
    return std::make_unique<GroupProgram>(shared, client, common);
  };
  run_cluster(world, options, make, false);
  world.trace().note("acquisitions", {common->oracle.acquisitions()});
}

}  // namespace conclave::sim
