#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "conclave/client.hpp"

namespace conclave::testing {

/// The members to start.
struct ClusterOptions {
  std::size_t members = 1;           ///< 1 to 9; a cluster needs three to outlive its leader
  std::string program{};             ///< the path of conclaved; empty: the variable CONCLAVED, else conclaved in PATH
  std::vector<std::string> flags{};  ///< added to the command line of each member
};

/// Real members for the tests of a program, on free ports of 127.0.0.1.
///
///     auto cluster = conclave::testing::Cluster::start({.members = 3});
///     if (!cluster) return cluster.error();
///     auto client = cluster->client();
///     if (auto killed = cluster->kill_leader(); !killed) return killed.error();
///
/// A member takes about 4 MiB of the temporary directory, and a new leader is elected within a second. The destructor kills the
/// members and removes their data. They also die with the process, whose data then stays. Members are numbered from zero. One
/// thread at a time may use the object.
class Cluster {
 public:
  /// Returns when the cluster accepts writes. Errors: invalid_argument; io_error, with the log of a member that did not start.
  [[nodiscard]] static Result<Cluster> start(const ClusterOptions& options = {});
  Cluster(Cluster&&) noexcept;
  Cluster& operator=(Cluster&&) noexcept;
  ~Cluster();

  /// HOST:PORT of each member, for ClientOptions::endpoints.
  [[nodiscard]] const std::vector<std::string>& endpoints() const;
  /// A new client with `options`, whose endpoints are replaced by those of this cluster.
  [[nodiscard]] Result<Client> client(ClientOptions options = {}) const;
  /// Waits up to 30 s until a member that runs and is not paused leads, and returns its number.
  [[nodiscard]] Result<std::size_t> leader() const;

  /// Stops the member's process (SIGSTOP): its connections stay open and silent.
  Result<void> pause(std::size_t member);
  /// Lets a paused member go on.
  Result<void> resume(std::size_t member);
  /// Kills the member (SIGKILL); its data stays.
  Result<void> kill(std::size_t member);
  /// Kills the leader and returns its number.
  Result<std::size_t> kill_leader();
  /// Starts a killed member again, and waits until it answers.
  Result<void> restart(std::size_t member);
  /// Ends a lease now, behind its holder's back: its keys are deleted and its guards fail. Hold::guard() has the lease of a lock.
  /// Watches report the cause as lease_revoked.
  Result<void> expire_lease(LeaseId lease);
  /// What the member has logged so far.
  [[nodiscard]] std::string log(std::size_t member) const;

 private:
  struct State;
  explicit Cluster(std::unique_ptr<State> state);
  std::unique_ptr<State> state_;
};

}  // namespace conclave::testing
