#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "conclave/base/prng.hpp"
#include "conclave/client.hpp"
#include "tally.hpp"

namespace conclave::test {

struct Plan {
  std::vector<std::string> endpoints;        ///< one for each member
  std::size_t rounds = 300;                  ///< each verb is asked for once in every one
  std::size_t workers = 6;                   ///< rounds that go on at the same time
  std::chrono::milliseconds timeout{5'000};  ///< of a request
};

/// History is forgotten a revision at a time, behind what anybody still watches.
class Compactor {
 public:
  Compactor(std::size_t workers, Revision compacted) : needed_(workers), compacted_(compacted) {}
  /// Worker `worker` needs nothing before this revision any more.
  void advance(std::size_t worker, Revision revision);
  /// Forgets one revision more; does nothing if all that is left is needed.
  void compact(Client& client, Tally& tally);

 private:
  std::mutex mutex_;
  std::vector<Revision> needed_;
  Revision compacted_;
};

/// One after the other, through each member in turn: as a client that has just started and finds its way to the leader, as one that
/// stays with the member, and as one without a session.
class Rounds {
 public:
  Rounds(const Plan& plan, std::size_t worker, Compactor& compactor, Tally& tally);
  void run(std::size_t round);

 private:
  enum class Way : std::uint8_t { guest, resident, plain };
  struct Told {
    Revision put;
    LeaseId lease;
  };

  [[nodiscard]] Client open(std::size_t member, Way way) const;
  [[nodiscard]] Client& client_for(std::size_t member, Way way, std::optional<Client>& guest);
  [[nodiscard]] Told begin(Client& client);
  void look(Client& client, const Told& told);
  void clear(Client& client, const Told& told);
  [[nodiscard]] std::size_t size(std::size_t bytes_max);
  [[nodiscard]] std::string key(const std::string& name) const { return "every/" + std::to_string(worker_) + "/" + name; }

  const Plan& plan_;
  std::size_t worker_;
  Compactor& compactor_;
  Tally& tally_;
  Prng prng_;
  std::map<std::pair<std::size_t, Way>, Client> stay_;
  std::string value_;           ///< what the put of this round writes
  std::size_t operations_ = 0;  ///< of its transaction
};

}  // namespace conclave::test
