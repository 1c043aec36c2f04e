#include "founding/listed_machine.hpp"

#include <algorithm>

#include "conclave/engine/member_id.hpp"
#include "conclave/raft/describe.hpp"
#include "conclave/raft/membership_change.hpp"
#include "engine/engine_cluster.hpp"

namespace conclave::sim {
namespace {

constexpr std::uint64_t restore_revision_margin = 1'000'000;

engine::Config listed_config(const Site& site, Endpoint endpoint, Prng& prng) {
  const std::string& name = site.members[endpoint - 1].name;
  engine::Config config = draw_config(site.swarm, engine::member_id(site_token, name), prng);
  config.name = name;
  config.incarnation = {};
  config.cluster_token = site_token;
  config.client_address = "client" + std::to_string(endpoint);
  return config;
}

}  // namespace

ListedMachine& Site::machine_at(const std::string& peer_address) const {
  const auto found = std::ranges::find(members, peer_address, &engine::InitialMember::peer_address);
  return *machines.at(static_cast<std::size_t>(found - members.begin()));
}

ListedMachine::ListedMachine(Site& site, Endpoint endpoint)
    : site_(site),
      endpoint_(endpoint),
      prng_(site.world.stream(8000 + endpoint)),
      config_(listed_config(site, endpoint, prng_)),
      door_(site, endpoint, *this),
      peers_(site, *this),
      start_(site, *this) {}

void ListedMachine::note(const std::string& what) const { site_.world.trace().note(listed().name + " " + what); }

void ListedMachine::after(Duration delay, std::string_view label, std::function<void()> action) {
  site_.world.after(delay, label, [this, process = process_, action = std::move(action)] {
    if (process == process_) action();
  });
}

void ListedMachine::reserve_incarnation() {
  if (config_.incarnation.is_zero()) config_.incarnation = Incarnation(prng_.next() | 1);
}

void ListedMachine::boot() {
  if (std::exchange(up_, true)) return;
  note("boots");
  if (directory_ != nullptr) return run_engine({});
  reserve_incarnation();
  start_.begin(config_.incarnation);
}

void ListedMachine::crash() {
  if (!std::exchange(up_, false)) return;
  note("crashes");
  ++process_;
  start_.end();
  if (engine_ == nullptr) return;
  engine_.reset();
  directory_->storage->crash();
  wake_at_.reset();
  door_.process_ended();
  peers_.close();
}

void ListedMachine::lose_disk() {
  crash();
  note("loses its disk");
  if (std::exchange(directory_, nullptr) != nullptr) ++site_.report.directories_lost;
  config_.incarnation = {};
  disowned_.clear();
}

void ListedMachine::disown(const std::string& why) {
  after(Duration(0), "disowned", [this, why] {
    note("is disowned: " + (disowned_ = why));
    crash();
    after(prng_.between(milliseconds(100), seconds(2)), "start again", [this] { boot(); });
  });
}

DataDirectory& ListedMachine::create(ClusterId cluster, ClusterLife& life, const raft::Membership& bootstrap) {
  reserve_incarnation();
  note("has a directory of history " + std::to_string(life.number));
  auto storage = std::make_unique<SimStorage>(site_.world, site_.swarm.disk, 10'000 + site_.directories.size(), bootstrap);
  storage->deliver = [this](engine::Event event) { deliver(std::move(event)); };
  directory_ = &site_.directories.emplace_back(DataDirectory{cluster, &life, site_.world.now(), std::move(storage)});
  return *directory_;
}

DataDirectory& ListedMachine::restore(ClusterId cluster, raft::Membership founders, const SavedState& saved) {
  reserve_incarnation();
  std::ranges::find(founders.members, config_.self, &raft::Member::id)->incarnation = config_.incarnation;
  founders.timeline.restored_from = std::max(saved.meta.revision, Revision(1));
  mvcc::MetaRow meta = saved.meta;
  meta.compacted = meta.revision = Revision(meta.revision.value() + restore_revision_margin);
  auto rows = saved.rows;
  codec::RowBytes row = codec::encode_meta(meta);
  rows[{row.table, std::move(row.key)}] = std::move(row.value);
  DataDirectory& made = create(cluster, site_.oracle.begin(&saved), founders);
  made.storage->restore(std::move(rows), {meta.applied_term, meta.applied});
  return made;
}

void ListedMachine::run_engine(Index let_in_at) {
  config_.cluster = directory_->cluster;
  config_.login_secret = std::to_string(prng_.next());
  SimStorage& storage = *directory_->storage;
  auto recovered = storage.open(config_.machine, site_.batches);
  require(recovered.has_value(), [&] { return listed().name + " does not start: " + recovered.error().message(); });
  directory_->life->raft.booted(MemberId(config_.incarnation.value()));
  progress_ = {};
  const engine::Ports ports{storage.log(), storage.state(), storage.snapshots(), peers_,
                            door_,         site_.batches,   site_.events,        passwords_};
  peers_.open(let_in_at);
  engine_ = std::make_unique<engine::Engine>(config_, std::move(*recovered), ports, log_, Prng(prng_.next()), site_.world.now());
  wake(site_.world.now());
}

ListedMachine::Sender ListedMachine::as_sender() const {
  return {config_.self, directory_->life, !engine_->core().status().last.is_zero()};
}

void ListedMachine::receive(const Sender& from, const std::string& frame) {
  auto message = codec::decode_peer(frame_of(frame));
  require(message.has_value(), [&] { return "a member's message does not decode: " + message.error().message(); });
  // A directory with an empty log belongs to the first history that talks to it.
  if (from.life != directory_->life && from.has_log) {
    require(!as_sender().has_log, [&] {
      return listed().name + " of history " + std::to_string(directory_->life->number) + " accepts a message of history " +
             std::to_string(from.life->number);
    });
    directory_->life = from.life;
  }
  deliver(engine::PeerSaid{from.member, std::move(*message)});
}

void ListedMachine::deliver(engine::Event event) {
  if (engine_ == nullptr) return;
  if (const auto* came = std::get_if<engine::ClientConnected>(&event)) site_.oracle.saw_connection(came->connection, *directory_);
  engine_->deliver(std::move(event));
  wake(site_.world.now() + prng_.between(microseconds(1), microseconds(300)));
}

void ListedMachine::wake(Instant when) {
  if (wake_at_ && *wake_at_ <= when) return;
  wake_at_ = when;
  after(when - site_.world.now(), "run", [this, when] {
    if (wake_at_ != when) return;
    wake_at_.reset();
    run();
  });
}

void ListedMachine::run() {
  engine_->run_once(site_.world.now());
  require(!engine_->finished(), [&] { return listed().name + " ends: " + engine_->finished()->message(); });
  door_.pass_ended();
  peers_.pass_ended();
  site_.oracle.saw_member(*directory_->life, config_, *engine_, progress_);
  const raft::Membership& now = engine_->core().membership();
  if (directory_->rejoining && raft::is_voter(now, config_.self) &&
      std::ranges::count(now.members, config_.incarnation, &raft::Member::incarnation) != 0) {
    directory_->rejoining = false;
    ++site_.report.rejoins;
  }
  wake(std::max(engine_->next_deadline(), site_.world.now() + microseconds(50)));
}

bool ListedMachine::has_all_keys() const {
  const ClusterLife& life = *directory_->life;
  return progress_.restored == life.restored.size() && progress_.acknowledged == life.acknowledged.size();
}

std::string ListedMachine::describe() const {
  std::string text = listed().name + " (" + to_string(incarnation()) + "): ";
  if (directory_ != nullptr) text += "history " + std::to_string(directory_->life->number) + ", ";
  if (!disowned_.empty()) text += "was disowned (" + disowned_ + "), ";
  if (engine_ == nullptr) return text + (up_ ? start_.reason() : "down");
  const raft::Core& core = engine_->core();
  text += raft::describe(core.status()) + " timeline=" + to_string(engine_->timeline().id) + "; members at " +
          to_string(core.membership_index());
  for (const raft::Member& member : core.membership().members)
    text += " " + member.name + (raft::is_voter(core.membership(), member.id) ? "=" : "(learner)=") + to_string(member.incarnation);
  return text;
}

}  // namespace conclave::sim
