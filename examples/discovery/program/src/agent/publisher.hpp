#pragma once

#include <asio/awaitable.hpp>
#include <asio/io_context.hpp>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "clash_report.hpp"
#include "conclave/client.hpp"
#include "conclave/discovery_core/services.hpp"
#include "conclave/recipes/cached_view.hpp"
#include "conclave/recipes/registration.hpp"
#include "replacements.hpp"

namespace conclave::discovery {

struct PublisherOptions {
  InstanceName name;
  std::string host;   ///< the name of this machine
  std::string owner;  ///< "HOST:...", different for each publisher
  std::chrono::milliseconds ttl{};
};

struct Publication {
  recipes::ServiceInstance instance;
  bool is_healthy = false;
  bool is_draining = false;
  bool is_in_maintenance = false;  ///< implies is_draining
  bool operator==(const Publication&) const = default;
};

/// Keeps the record of one instance in the store. While another process holds the id, it reports the clash and waits: a healthy
/// instance takes the id when it first appears, and afterwards only if the id is free or its holder is unhealthy or restarting.
/// An instance in maintenance takes the id from no other machine, and yields it to one that is healthy. Lives on the io_context's
/// thread.
class Publisher : public std::enable_shared_from_this<Publisher> {
 public:
  using Ptr = std::shared_ptr<Publisher>;
  Publisher(asio::io_context& io, Client& client, const Replacements& replacements, PublisherOptions options);

  /// Reads the stored record and then calls `ready`, unless the publisher was destroyed or has begun to retire.
  void start(std::function<void()> ready);
  /// Call it only after `ready`.
  void publish(Publication publication);
  /// Publishes the instance as draining, waits `leave_after` for clients to notice, and deregisters it.
  [[nodiscard]] static asio::awaitable<void> retire(Ptr self, std::chrono::milliseconds leave_after);
  /// Moves the record, if it is this publisher's, to `lease` and marks it as restarting. Run it on another io_context, after the
  /// publisher's has stopped.
  [[nodiscard]] static asio::awaitable<Result<void>> hand_over(Ptr self, LeaseId lease,
                                                               std::chrono::steady_clock::time_point deadline);

  /// The record that an earlier agent on this machine left for the same address and port.
  [[nodiscard]] std::optional<recipes::core::ServiceRecord> inherited(const recipes::ServiceInstance& instance) const;
  [[nodiscard]] bool has_registration() const { return registration_ != nullptr; }
  [[nodiscard]] bool is_registered() const;
  /// Whether the stored record has the state of the latest publish(), or another process holds the id.
  [[nodiscard]] bool is_published() const;
  [[nodiscard]] bool has_clash() const { return clash_ != nullptr; }

 private:
  struct Holder {
    recipes::core::ServiceRecord record;
    bool is_restarting = false;
  };

  [[nodiscard]] std::optional<Holder> holder() const;
  [[nodiscard]] bool is_from_this_machine(const recipes::core::ServiceRecord& record) const;
  [[nodiscard]] bool may_replace(const Holder& holder, const Publication& wanted) const;
  void claim_or_wait();
  void claim(const Publication& wanted);
  void state_changed(recipes::RegistrationState state);
  void report_clash(const Holder& holder, const Publication& wanted);
  void end_clash();
  void log(const std::string& text) const;

  asio::io_context& io_;
  Client& client_;
  const Replacements& replacements_;
  PublisherOptions options_;
  std::optional<Publication> wanted_;
  std::optional<recipes::CachedView> view_;  ///< of the instance's key
  std::unique_ptr<recipes::Registration> registration_;
  ClashReport::Ptr clash_;
  std::size_t claims_ = 0;
  std::size_t replacements_seen_ = 0;  ///< when it last claimed the id or registered
  bool is_retiring_ = false;
};

}  // namespace conclave::discovery
