#include "site/listed_machine.hpp"

#include <algorithm>

#include "conclave/engine/member_id.hpp"
#include "conclave/raft/describe.hpp"
#include "conclave/raft/membership_change.hpp"
#include "engine/engine_cluster.hpp"

namespace conclave::sim {
namespace {

engine::Config listed_config(const Site& site, Endpoint endpoint, const std::string& name, Prng& prng) {
  engine::Config config = draw_config(site.swarm, engine::member_id(site_token, name), prng);
  config.name = name;
  config.incarnation = {};
  config.cluster_token = site_token;
  config.client_address = "client" + std::to_string(endpoint);
  return config;
}

}  // namespace

ListedMachine* Site::machine_at(const std::string& peer_address) const {
  for (const auto& machine : machines)
    if (machine->listed().peer_address == peer_address) return machine.get();
  for (ListedMachine* machine : visitors)
    if (machine->listed().peer_address == peer_address) return machine;
  return nullptr;
}

ListedMachine& Site::machine_named(const std::string& name) const {
  return *machines.at(static_cast<std::size_t>(std::ranges::find(members, name, &ListedMember::name) - members.begin()));
}

ListedMachine::ListedMachine(Site& site, Endpoint endpoint, ListedMember listed)
    : site_(site),
      endpoint_(endpoint),
      listed_(std::move(listed)),
      prng_(site.world.stream(8000 + endpoint)),
      config_(listed_config(site, endpoint, listed_.name, prng_)),
      door_(site, endpoint, *this),
      peers_(site, *this),
      driver_(site, *this) {}

std::vector<ListedMember> ListedMachine::members() const {
  if (volume_.options.mode != StartMode::members) return {};
  if (!volume_.options.own_members.empty()) return volume_.options.own_members;
  std::vector<ListedMember> members = site_.members;
  const auto own = std::ranges::find(members, listed_.name, &ListedMember::name);
  if (own == members.end()) return {listed_};
  *own = listed_;
  return members;
}

std::int64_t ListedMachine::wall_clock() const {
  constexpr std::int64_t first_millis = 1'800'000'000'000;
  return first_millis + std::chrono::floor<milliseconds>(site_.world.now().time_since_epoch() + clock_error).count();
}

void ListedMachine::note(const std::string& what) const {
  const std::string line = listed().name + " " + what;
  site_.world.trace().note(line);
  site_.on_note(line);
}

std::function<void()> ListedMachine::in_process(std::function<void()> action) {
  return [this, process = process_, action = std::move(action)] {
    if (process == process_) action();
  };
}

void ListedMachine::after(Duration delay, std::string_view label, std::function<void()> action) {
  site_.world.after(delay, label, in_process(std::move(action)));
}

void ListedMachine::while_serving(Duration delay, std::string_view label, std::function<void()> action) {
  site_.world.after(delay, label, [this, engines = engines_, action = std::move(action)] {
    if (engines == engines_) action();
  });
}

Incarnation ListedMachine::reserve_incarnation() {
  if (volume_.incarnation.is_zero()) volume_.incarnation = Incarnation(prng_.next() | 1);
  return volume_.incarnation;
}

void ListedMachine::boot() {
  if (is_dead || std::exchange(up_, true)) return;
  note("boots");
  driver_.begin();
}

void ListedMachine::crash() {
  if (!std::exchange(up_, false)) return;
  note("crashes");
  ++process_;
  driver_.end();
  if (engine_ != nullptr) close_engine();
}

void ListedMachine::restart_with(StartOptions options) {
  crash();
  note("gets start mode " + std::to_string(static_cast<int>(options.mode)) + (options.force_new_cluster ? ", forced" : ""));
  volume_.options = std::move(options);
  boot();
}

void ListedMachine::request(engine::ClientBody body) {
  const engine::ConnectionId connection(++site_.connections);
  deliver(engine::ClientConnected{connection, {}});
  deliver(engine::ClientAsked{connection, engine::RequestId(1), std::move(body)});
  deliver(engine::ClientClosed{connection});
}

void ListedMachine::close_engine() {
  ++engines_;
  engine_.reset();
  volume_.data->storage->crash();
  wake_at_.reset();
  door_.process_ended();
  peers_.close();
}

Volume ListedMachine::mount(Volume volume) {
  crash();
  note(volume.data == nullptr ? "gets an empty disk" : "gets a disk of history " + std::to_string(volume.data->life->number));
  changed_ = site_.world.now();
  return std::exchange(volume_, std::move(volume));
}

void ListedMachine::lose_disk() {
  if (mount({}).data != nullptr) ++site_.report.directories_lost;
}

void ListedMachine::clone(const DataDirectory& original) {
  mount({.incarnation = original.incarnation});
  DataDirectory& copy = create(original.cluster, *original.life, {});
  copy.storage->copy_from(*original.storage);
  copy.member = original.member;
  copy.is_clone = true;
}

void ListedMachine::set_disk_full(bool is_full) {
  is_full_ = is_full;
  deliver(engine::DiskSpace{is_full, is_full, is_full});
}

void ListedMachine::damage_data() {
  note("has damaged data");
  volume_.data->damaged = true;
  deliver(engine::ScrubNews{
      std::make_shared<engine::ScrubStatus>(engine::ScrubStatus{.damaged = 1, .problem = "a bad page", .needs_rejoin = true})});
}

DataDirectory& ListedMachine::create(ClusterId cluster, ClusterLife& life, const raft::Membership& bootstrap) {
  note("has a directory of history " + std::to_string(life.number));
  auto storage = std::make_unique<SimStorage>(site_.world, site_.swarm.disk, 10'000 + site_.directories.size(), bootstrap);
  storage->deliver = [this](engine::Event event) { deliver(std::move(event)); };
  life.cluster = cluster;
  changed_ = site_.world.now();
  volume_.data = &site_.directories.emplace_back(
      DataDirectory{cluster, &life, std::move(storage), false, engine::member_id(site_token, listed_.name), reserve_incarnation()});
  return *volume_.data;
}

DataDirectory& ListedMachine::restore(const restore::NewCluster& cluster, const SavedState& saved) {
  volume_.incarnation = std::ranges::find(cluster.membership.members, listed_.name, &raft::Member::name)->incarnation;
  decltype(StateImage::rows) rows;
  const auto read = cluster.state.rows([&](codec::Table table, ByteView key, ByteView value) {
    rows[{table, std::string(key)}] = value;
    return Result<void>();
  });
  require(read.has_value(), [&] { return "a saved state cannot be read: " + read.error().message(); });
  DataDirectory& made = create(cluster.id, site_.oracle.begin(&saved), cluster.membership);
  made.life->recovered = cluster.membership.timeline.recovered;
  made.life->first_revision = cluster.membership.timeline.branch.first_revision;
  made.storage->restore(std::move(rows), {cluster.state.meta.applied_term, cluster.state.meta.applied});
  Term& term = made.storage->log_disk().mutable_image().hard_state.term;
  term = std::max(term, cluster.first_term);
  return made;
}

void ListedMachine::give_up(bool keeps_files, std::optional<StateCopy> summary) {
  if (summary) summary = decode_copy(encode_copy(*summary));
  if (summary) summary->kind = StateCopy::Kind::set_aside;
  if (keeps_files) {
    volume_.set_aside = volume_.data;
    volume_.summary = std::move(summary);
  }
  volume_.data = nullptr;
  volume_.incarnation = {};
}

void ListedMachine::upload_later() {
  while_serving(milliseconds(700), "upload", [this] {
    const raft::Core& core = engine_->core();
    if (reaches_backup && core.is_leader() && core.membership_committed() && !engine_->timeline().id.is_zero() &&
        !engine_->is_applying_long()) {
      SavedState saved = save_state(*volume_.data, engine_->machine(), core.membership());
      saved.data.state.millis = wall_clock();
      site_.backup->upload(std::move(saved));
    }
    upload_later();
  });
}

void ListedMachine::run_engine(Index let_in_at, Index known_commit) {
  config_.cluster = volume_.data->cluster;
  config_.self = volume_.data->member;
  config_.incarnation = volume_.data->incarnation;
  config_.login_secret = std::to_string(prng_.next());
  SimStorage& storage = *volume_.data->storage;
  auto recovered = storage.open(config_.machine, site_.batches);
  require(recovered.has_value(), [&] { return listed().name + " does not start: " + recovered.error().message(); });
  if (!volume_.data->is_clone) volume_.data->life->raft.booted(MemberId(config_.incarnation.value()));
  progress_ = {};
  recovered->raft.known_commit = known_commit;
  engine::Ports ports{storage.log(), storage.state(), storage.snapshots(), peers_, door_, site_.batches, site_.events, passwords_};
  ports.wall_clock = [this] { return wall_clock(); };
  peers_.open(let_in_at);
  engine_ = std::make_unique<engine::Engine>(config_, std::move(*recovered), ports, log_, Prng(prng_.next()), site_.world.now());
  wake(site_.world.now());
  if (is_full_) set_disk_full(true);
  if (has_backup()) upload_later();
}

ListedMachine::Sender ListedMachine::as_sender() const {
  return {config_.self, volume_.data->life, !engine_->core().status().last.is_zero()};
}

void ListedMachine::receive(const Sender& from, const std::string& frame) {
  auto message = codec::decode_peer(frame_of(frame));
  require(message.has_value(), [&] { return "a member's message does not decode: " + message.error().message(); });
  // A directory with an empty log belongs to the first history that talks to it.
  if (from.life != volume_.data->life && from.has_log) {
    require(!as_sender().has_log, [&] {
      return listed().name + " of history " + std::to_string(volume_.data->life->number) + " accepts a message of history " +
             std::to_string(from.life->number);
    });
    volume_.data->life = from.life;
  }
  deliver(engine::PeerSaid{from.member, std::move(*message)});
}

void ListedMachine::deliver(engine::Event event) {
  if (engine_ == nullptr) return;
  if (const auto* came = std::get_if<engine::ClientConnected>(&event)) site_.oracle.saw_connection(came->connection, *volume_.data);
  engine_->deliver(std::move(event));
  wake(site_.world.now() + prng_.between(microseconds(1), microseconds(300)));
}

void ListedMachine::wake(Instant when) {
  if (wake_at_ && *wake_at_ <= when) return;
  wake_at_ = when;
  while_serving(when - site_.world.now(), "run", [this, when] {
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
  if (site_.own_oracle) {
    site_.own_oracle(*this);
  } else if (!volume_.data->is_clone) {
    site_.oracle.saw_member(*volume_.data->life, config_, *engine_, progress_);
  }
  const raft::Membership& now = engine_->core().membership();
  if (volume_.data->rejoining && raft::is_voter(now, config_.self) &&
      std::ranges::count(now.members, config_.incarnation, &raft::Member::incarnation) != 0) {
    volume_.data->rejoining = false;
    ++site_.report.rejoins;
  }
  wake(std::max(engine_->next_deadline(), site_.world.now() + microseconds(50)));
}

bool ListedMachine::has_all_keys() const {
  const ClusterLife& life = *volume_.data->life;
  return progress_.restored == life.restored.size() && progress_.acknowledged == life.acknowledged.size();
}

std::string ListedMachine::describe() const {
  std::string text = listed().name + " (" + to_string(incarnation()) + ", start mode " +
                     std::to_string(static_cast<int>(volume_.options.mode)) + "): ";
  if (volume_.data != nullptr) text += "history " + std::to_string(volume_.data->life->number) + ", ";
  if (engine_ == nullptr) return text + (up_ ? "" : "down; ") + driver_.last_words();
  const raft::Core& core = engine_->core();
  text += raft::describe(core.status()) + " timeline=" + to_string(engine_->timeline().id) + "; members at " +
          to_string(core.membership_index());
  for (const raft::Member& member : core.membership().members)
    text += " " + member.name + (raft::is_voter(core.membership(), member.id) ? "=" : "(learner)=") + to_string(member.incarnation);
  return text;
}

}  // namespace conclave::sim
