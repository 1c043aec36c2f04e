#pragma once

#include <algorithm>
#include <set>
#include <string>
#include <vector>
#include "site/site.hpp"

namespace conclave::sim {

/// A program that writes new keys, and is never restarted. It checks which histories acknowledge its writes.
class KeyWriter {
 public:
  /// `follows` is the client's follow_restore.
  KeyWriter(Site& site, SimClient& client, Duration pause_max, bool follows)
      : site_(site), client_(client), pause_max_(pause_max), follows_(follows), prng_(site.world.stream(8400 + client.endpoint())) {
    client_.on_pumped = [this] { accepted_.insert(client_.core().cluster()); };
    write_later();
  }

  /// has_written() is false until a write that is submitted from now on is acknowledged. If that is the last one, it then stops.
  void expect_write(bool is_last) {
    expected_from_ = keys_;
    has_written_ = false;
    stops_ = is_last;
  }
  [[nodiscard]] bool has_written() const { return has_written_; }
  [[nodiscard]] bool follows() const { return follows_; }
  [[nodiscard]] std::string last_error() const { return client_.core().last_link_error(); }
  /// False if the client has left that history or has seen it replaced, or if it does not follow and may know another one.
  [[nodiscard]] bool must_reach(const ClusterLife& life) const {
    if (!follows_) return site_.oracle.lives().size() == 1;
    if (accepted_.contains(life.cluster)) return client_.core().cluster() == life.cluster;
    return std::ranges::none_of(
        site_.oracle.lives(), [&](const ClusterLife& other) { return accepted_.contains(other.cluster) && other.replaces(life); });
  }
  void pause_until(Instant when) { paused_until_ = when; }

 private:
  void write_later() {
    site_.world.after(prng_.between(milliseconds(10), pause_max_), "write", [this] {
      if (stops_ && has_written_) return;
      if (under_way_ < 3 && site_.world.now() >= paused_until_) write();
      write_later();
    });
  }

  void check_history(const ClusterLife& life) {
    if (!lives_.empty() && lives_.back() == &life) return;
    for (const ClusterLife* earlier : lives_) {
      require(follows_ && earlier != &life && !earlier->replaces(life), [&] {
        return std::string(follows_ ? "a client goes back" : "a client without follow_restore moves") + " from history " +
               std::to_string(lives_.back()->number) + " to history " + std::to_string(life.number);
      });
    }
    if (!lives_.empty()) ++site_.report.clients_moved;
    if (!lives_.empty() && lives_.back()->cluster == life.cluster) ++site_.report.moves_within_id;
    lives_.push_back(&life);
  }

  void write() {
    const std::uint64_t number = keys_++;
    const std::string key = "c" + std::to_string(client_.endpoint()) + "/" + std::to_string(number);
    ++under_way_;
    client_.submit(Write{PutOp{key, key}}, prng_.between(milliseconds(300), seconds(5)),
                   [this, key, number](const SimClient::Outcome& outcome) {
                     --under_way_;
                     if (!outcome) return;
                     ++site_.report.writes;
                     check_history(site_.oracle.saw_acknowledgement(client_.last_heard_on(), {key, outcome->header.revision}));
                     has_written_ = has_written_ || number >= expected_from_;
                   });
  }

  Site& site_;
  SimClient& client_;
  Duration pause_max_;
  bool follows_;
  Prng prng_;
  std::vector<const ClusterLife*> lives_;  // that have acknowledged its writes, in that order
  std::set<ClusterId> accepted_;           // that the client has taken for its own, even without a write
  std::uint64_t keys_ = 0;
  std::uint64_t expected_from_ = 0;
  Instant paused_until_{};
  int under_way_ = 0;
  bool has_written_ = false;
  bool stops_ = false;
};

}  // namespace conclave::sim
