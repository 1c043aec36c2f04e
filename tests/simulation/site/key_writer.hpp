#pragma once

#include <optional>
#include <string>
#include <utility>
#include "site/site.hpp"

namespace conclave::sim {

/// A program that writes new keys. It is restarted some time after it finds that its cluster is gone.
class KeyWriter {
 public:
  KeyWriter(Site& site, SimClient& client, Duration pause_max)
      : site_(site), client_(client), pause_max_(pause_max), prng_(site.world.stream(8400 + client.endpoint())) {
    client_.on_crash = [this] {
      life_ = nullptr;
      under_way_ = 0;
      refused_ = false;
    };
    write_later();
  }

  /// Stops once a write that is submitted from now on is acknowledged.
  void finish() { last_from_ = keys_; }
  [[nodiscard]] bool finished() const { return finished_; }
  void pause_until(Instant when) { paused_until_ = when; }

 private:
  void write_later() {
    site_.world.after(prng_.between(milliseconds(10), pause_max_), "write", [this] {
      if (finished_) return;
      restart_if_refused();
      if (under_way_ < 3 && site_.world.now() >= paused_until_) write();
      write_later();
    });
  }

  void restart_if_refused() {
    const std::string& error = client_.core().last_link_error();
    const bool by_timeline = error.find("recreated or restored") != std::string::npos;
    if (!by_timeline && error.find("expected cluster") == std::string::npos) return;
    if (!std::exchange(refused_, true)) {
      ++site_.report.clients_refused;
      site_.report.timelines_refused += by_timeline ? 1U : 0U;
    }
    if (prng_.chance(1, 6)) client_.crash();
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
                     life_ = site_.oracle.saw_acknowledgement(life_, client_.last_heard_on(), {key, outcome->header.revision});
                     finished_ = finished_ || (last_from_ && number >= *last_from_);
                   });
  }

  Site& site_;
  SimClient& client_;
  Duration pause_max_;
  Prng prng_;
  const ClusterLife* life_ = nullptr;  // that has acknowledged writes of this process
  std::uint64_t keys_ = 0;
  std::optional<std::uint64_t> last_from_;
  Instant paused_until_{};
  int under_way_ = 0;
  bool refused_ = false;
  bool finished_ = false;
};

}  // namespace conclave::sim
