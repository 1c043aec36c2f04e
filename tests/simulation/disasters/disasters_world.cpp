#include "disasters/disasters_world.hpp"

#include <algorithm>

#include "disasters/site_model.hpp"

namespace conclave::sim {
namespace {

class DisastersWorld {
 public:
  DisastersWorld(World& world, DisastersReport& report)
      : world_(world), report_(report), prng_(world.stream(1)), site_(prng_.chance(3, 5) ? 3 : 5) {}

  void run() {
    for (std::uint64_t round = prng_.between(10, 120); round > 0; --round) {
      settle();
      prng_.chance(1, 2) ? work() : prng_.chance(2, 3) ? strike() : operate();
    }
    follow_the_doctor();
  }

 private:
  using Host = model::Host;
  using Origin = lifecycle::RecoveryOrder::Origin;
  using Step = lifecycle::Diagnosis::Step;

  Host& any_host() { return site_.hosts[prng_.below(site_.hosts.size())]; }
  Host& host_named(const std::string& name) { return *std::ranges::find(site_.hosts, name, &Host::name); }
  void note(const std::string& what) { world_.trace().note(what); }

  Host* any_leader() {
    std::vector<Host*> leaders;
    for (Host& host : site_.hosts)
      if (host.leads) leaders.push_back(&host);
    return leaders.empty() ? nullptr : leaders[prng_.below(leaders.size())];
  }

  static void crash(Host& host) {
    host.up = host.leads = host.has_leader = false;
    host.recovering.reset();
  }

  /// The acknowledged writes of `other` that `kept` lacks, and that nobody has given up yet.
  std::set<model::WriteId> endangered(const model::Data& other, const model::Data& kept) const {
    std::set<model::WriteId> writes = other.writes();
    const auto safe = kept.writes();
    std::erase_if(
        writes, [&](model::WriteId id) { return safe.contains(id) || !site_.acknowledged.contains(id) || given_up_.contains(id); });
    return writes;
  }

  /// Raft promises nothing to a history in which a disk has gone back in time.
  void excuse_rolled_back() {
    for (const Host& leader : site_.hosts) {
      if (!leader.leads || !rolled_back_.contains(leader.data->history)) continue;
      const auto held = leader.data->writes();
      for (const model::WriteId id : site_.acknowledged)
        if (!held.contains(id)) given_up_.insert(id);
    }
  }

  /// What the members do by themselves.
  void settle() {
    site_.elect();
    excuse_rolled_back();
    for (Host& host : site_.hosts) {
      if (host.runs()) meet_successor(host);
      if (host.up && !host.recovering && !host.has_leader) rejoin(host);
    }
  }

  void meet_successor(Host& host) {
    auto answers = site_.survey_by(host).answers;
    std::erase_if(answers, [&](const peering::PeerAnswer& answer) { return answer.name == host.name; });
    const auto step = lifecycle::judge_succession(site_.directory_of(host), answers);
    if (!step) return;
    if (!std::holds_alternative<lifecycle::rejoin::SetAside>(*step)) return static_cast<void>(++report_.contests);
    require(!host.has_leader, [&] { return host.name + " is part of a quorum that serves, and gives up its data"; });
    const auto is_successor = [&](const Host& other) { return other.leads && other.data->parent == host.data->history; };
    const auto keeps = [&](const Host& other) { return is_successor(other) && endangered(*host.data, *other.data).empty(); };
    require(named_silent_[host.data->history].contains(host.name) || std::ranges::any_of(site_.hosts, keeps),
            [&] { return host.name + " sets acknowledged writes aside, and nobody was told"; });
    ++report_.yields;
    set_aside(host);
  }

  void set_aside(Host& host) {
    note(host.name + " sets its data aside");
    leave_writes_of(*host.data);
    host.set_aside = std::exchange(host.data, std::nullopt);
    host.leads = host.has_leader = false;
    site_.elect();
    excuse_rolled_back();
  }

  void leave_writes_of(const model::Data& data) {
    std::set<model::WriteId> writes = data.writes();
    for (const Host& other : site_.hosts) {
      if (!other.leads || other.data->history == data.history) continue;
      const auto held = other.data->writes();
      for (const model::WriteId id : writes)
        if (!held.contains(id)) given_up_.insert(id);
    }
  }

  /// An empty member joins the cluster that the judge prefers, and a removed one its own.
  void rejoin(Host& host) {
    const lifecycle::Diagnosis diagnosis = lifecycle::diagnose(site_.survey_by(host));
    if (diagnosis.leader.empty()) return;
    Host& leader = host_named(diagnosis.leader);
    if (host.data && host.data->history != leader.data->history) return;
    host.data = *leader.data;
    host.data->incarnation = Incarnation(site_.next_id++);
    model::Voters voters = leader.data->log.back().voters;
    voters[host.name] = host.data->incarnation;
    site_.append(leader, false, std::move(voters));
    site_.commit(leader);
  }

  void work() {
    Host* leader = any_leader();
    if (leader == nullptr || prng_.chance(1, 4)) return static_cast<void>(any_host().up = true);
    for (std::uint64_t count = prng_.between(1, 3); count > 0; --count) site_.append(*leader, true);
    site_.commit(*leader);
    if (prng_.chance(3, 4)) site_.upload(*leader);
    if (prng_.chance(1, 5)) snapshots_.push_back(*leader->data);
    if (Host& host = any_host(); prng_.chance(1, 4) && host.data) host.image = host.data;
  }

  void strike() {
    Host& host = any_host();
    Host* leader = any_leader();
    const std::uint64_t pick = prng_.below(12);
    note("disaster " + std::to_string(pick) + " at " + host.name);
    if (pick < 4) return crash(host);
    if (pick == 4) return static_cast<void>(site_.backup_readable = prng_.chance(2, 3));
    if (pick == 5 && leader != nullptr) {  // it is deposed with a long tail
      for (std::uint64_t count = prng_.between(3, 20); count > 0; --count) site_.append(*leader, true);
      return crash(*leader);
    }
    if (pick == 6 && host.image) {  // the disk is rolled back, or mounted again
      crash(host);
      host.data = host.image;
      rolled_back_.insert(host.data->history);
    } else {
      for (Host& victim : site_.hosts) {
        if (&victim != &host && !prng_.chance(pick < 10 ? 0 : 2, 3)) continue;
        crash(victim);
        if (pick % 2 == 0 && victim.data) victim.image = victim.data;  // only unmounted
        victim.data = victim.set_aside = std::nullopt;
        victim.up = prng_.chance(2, 3);
      }
    }
  }

  void operate() {
    Host& host = any_host();
    Host* leader = any_leader();
    const std::uint64_t pick = prng_.below(14);
    note("operator " + std::to_string(pick) + " at " + host.name);
    if (pick == 0 && !snapshots_.empty()) {
      crash(host);
      host.data = site_.successor_of(snapshots_[prng_.below(snapshots_.size())], host.name, false);
      host.up = true;
    } else if (pick == 1 && site_.backup_readable) {  // a drill with production's options
      site_.backup.push_back(site_.successor_of(site_.backup.back(), "drill", false));
    } else if (pick == 2 && leader != nullptr && !host.up) {
      model::Voters voters = leader->data->log.back().voters;
      voters.erase(host.name);
      site_.append(*leader, false, std::move(voters));
      site_.commit(*leader);
    } else if (pick < 5 && host.up && !host.recovering) {
      begin_recovery(host, {pick == 3 ? Origin::flag : Origin::deadline});
    } else if (pick < 9 && host.up) {
      obey(lifecycle::diagnose(site_.survey_by(host)));
    }
    for (Host& one : site_.hosts)
      if (one.recovering && prng_.chance(2, 3)) finish_recovery(one);
  }

  void begin_recovery(Host& host, lifecycle::RecoveryOrder order) {
    host.recovering = std::move(order);
    host.leads = host.has_leader = false;
    site_.elect();
    excuse_rolled_back();
  }

  void finish_recovery(Host& host) {
    const lifecycle::Survey survey = site_.survey_by(host);
    const lifecycle::Diagnosis diagnosis = lifecycle::diagnose(survey);
    const lifecycle::RecoveryVerdict verdict = lifecycle::judge_recovery(survey, diagnosis, host.name, *host.recovering);
    const Origin origin = std::exchange(host.recovering, std::nullopt)->origin;
    if (verdict.kind != lifecycle::RecoveryVerdict::Kind::proceed) return static_cast<void>(++report_.refusals);
    note(host.name + " recovers from " + lifecycle::describe(verdict.source));
    const model::Data source = site_.data_of(verdict.source);
    check_recovery(source, diagnosis, origin);
    ++(verdict.source.kind == StateCopy::Kind::backup ? report_.from_backups : report_.from_members);
    report_.unattended += origin == Origin::deadline ? 1U : 0U;
    if (host.data) host.set_aside = host.data;
    host.data = site_.successor_of(source, host.name, true);
    site_.elect();
  }

  void check_recovery(const model::Data& source, const lifecycle::Diagnosis& diagnosis, Origin origin) {
    const auto check_copy = [&](const model::Data& data, const std::string& name, bool is_named) {
      require(endangered(data, source).empty() || (is_named && origin != Origin::deadline), [&] {
        return "a recovery drops acknowledged writes of " + name + ", and does not say so; it says: " + diagnosis.loses;
      });
    };
    for (const Host& host : site_.hosts) {
      require(!host.leads, [&] { return "a recovery takes place although " + host.name + " leads"; });
      require(!host.recovering, [&] { return "a recovery takes place beside that of " + host.name; });
      const bool is_unseen = std::ranges::count(diagnosis.unseen, host.name) != 0;
      require(host.up || (is_unseen && origin != Origin::deadline),
              [&] { return "silent " + host.name + " is given up in silence"; });
      if (!host.up) named_silent_[source.history].insert(host.name);
      if (host.up && host.data) {
        const bool is_named =
            diagnosis.loses.find("of " + host.name + " (") != std::string::npos && host.data->history != source.history;
        check_copy(*host.data, host.name, is_named);
      }
    }
    const bool names_backup = diagnosis.loses.find("in the backup") != std::string::npos;
    require(site_.backup_readable || names_backup, [] { return "a recovery ignores a backup that it cannot read"; });
    for (const model::Data& timeline : site_.backup) {
      const std::string name = "b/" + std::to_string(timeline.history);
      const bool is_named = names_backup || diagnosis.loses.find(name + " (") != std::string::npos;
      if (site_.backup_readable && !source.has_manual_restore)
        check_copy(timeline, name, is_named && timeline.history != source.history);
      if (site_.backup_readable && timeline.history != source.history && source.has_manual_restore && site_.backup_is_spoilt)
        check_copy(timeline, name, is_named);
    }
    const auto kept = source.writes();
    for (const model::WriteId id : site_.acknowledged)
      if (!kept.contains(id)) given_up_.insert(id);
  }

  void obey(const lifecycle::Diagnosis& diagnosis) {
    for (const std::string& name : diagnosis.targets) {
      Host& host = host_named(name);
      if (diagnosis.step == Step::start) host.up = true;
      if (diagnosis.step == Step::recover) begin_recovery(host, {Origin::command, diagnosis.unseen});
      if (diagnosis.step != Step::evict || host.recovering) continue;
      require(endangered(*host.data, site_.data_of(*diagnosis.newest)).empty() ||
                  diagnosis.loses.find("of " + name + " (") != std::string::npos,
              [&] { return name + " is to give up acknowledged writes, and the doctor does not say so"; });
      ++report_.evictions;
      set_aside(host);
    }
  }

  void follow_the_doctor() {
    site_.backup_readable = true;
    for (Host& host : site_.hosts) {
      host.up = true;
      host.recovering.reset();
    }
    for (int commands = 0;; ++commands) {
      for (int i = 0; i < 3; ++i) settle();
      const lifecycle::Diagnosis diagnosis = lifecycle::diagnose(site_.survey_by(any_host()));
      if (diagnosis.step == Step::none) break;
      require(commands < 2, [&] { return "liveness: two commands of the doctor are not enough: " + diagnosis.problem; });
      obey(diagnosis);
      for (Host& host : site_.hosts)
        if (host.recovering) finish_recovery(host);
    }
    const model::Data& last = *any_leader()->data;
    for (const Host& host : site_.hosts)
      require(host.has_leader && host.data->history == last.history, [&] { return "the doctor is content, but not " + host.name; });
    const auto held = last.writes();
    for (const model::WriteId id : site_.acknowledged) {
      require(held.contains(id) || given_up_.contains(id) || last.has_manual_restore || is_on_no_disk(id),
              [&] { return "the acknowledged write " + std::to_string(id) + " is lost, and no step has named that"; });
    }
  }

  /// A history that lost all its disks beside one that went on was given up by nobody.
  [[nodiscard]] bool is_on_no_disk(model::WriteId id) const {
    return std::ranges::none_of(site_.hosts,
                                [&](const Host& host) { return host.set_aside && host.set_aside->writes().contains(id); });
  }

  World& world_;
  DisastersReport& report_;
  Prng prng_;
  model::Site site_;
  std::vector<model::Data> snapshots_;
  std::set<model::WriteId> given_up_;
  std::set<std::uint64_t> rolled_back_;                          // histories
  std::map<std::uint64_t, std::set<std::string>> named_silent_;  // by the history that was recovered
};

}  // namespace

void run_disasters(World& world, const RunOptions&, DisastersReport& report) { DisastersWorld(world, report).run(); }

void run_disasters_world(World& world, const RunOptions& options) {
  DisastersReport report;
  run_disasters(world, options, report);
}

}  // namespace conclave::sim
