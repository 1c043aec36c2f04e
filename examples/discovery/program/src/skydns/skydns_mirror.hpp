#pragma once

#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "conclave/client.hpp"
#include "conclave/client/types.hpp"
#include "conclave/recipes/cached_view.hpp"
#include "live_view.hpp"
#include "skydns_record.hpp"

namespace conclave::discovery {

/// The mirrored key of an instance: its current and its desired value.
struct SkydnsCopy {
  std::string key;
  std::optional<KeyValue> there;
  std::optional<std::string> wanted;  ///< from skydns_value()
  LeaseId lease;                      ///< the instance's lease
};

/// The layout of the mirror for one version of etcd's API.
struct SkydnsLayout {
  std::string root;  ///< the prefix of the mirrored keys
  /// Returns the transaction that updates the mirrored key; it has no operations if the key is current.
  Txn (*update)(const SkydnsCopy& copy);
  bool has_leases = false;
};

/// Plain keys on the lease of the instance, for CoreDNS. `root` comes from skydns_root().
[[nodiscard]] SkydnsLayout skydns_for_v3(const std::string& root);
/// Nodes of the v2 tree, for skydns itself. The nodes have no lease, because v2 watchers would not be notified of its expiry.
[[nodiscard]] SkydnsLayout skydns_for_v2(const std::string& root);

struct SkydnsOptions {
  SkydnsLayout layout;
  std::uint32_t ttl = 0;  ///< of the DNS records, in seconds
  milliseconds outage_grace{0};
};

/// Mirrors the registered services into the keys that skydns reads. Several mirrors can run at once, because each write is
/// conditional on the instance's revision. Lives on the io_context's thread.
class SkydnsMirror {
 public:
  SkydnsMirror(asio::io_context& io, Client& client, const Replacements& replacements, SkydnsOptions settings);

 private:
  struct Source {
    KeyValue record;
    std::size_t writes_while_kept = 0;
  };

  void note_services(const recipes::ViewStep& step);
  void note(const std::vector<recipes::ViewChange>& changes);
  void sync();
  void sync(const InstanceName& name);
  void send(const InstanceName& name, Txn txn);
  void grant_outage_lease();
  void finish_request(const std::string& failure);

  asio::io_context& io_;
  Client& client_;
  SkydnsLayout layout_;
  std::uint32_t ttl_;
  milliseconds outage_grace_;
  std::map<std::string, Source> sources_;  ///< by key
  bool has_sources_ = false;
  LeaseId outage_lease_;  ///< for the copies of kept instances, so that they expire even if this process dies
  Instant outage_lease_usable_until_ = Instant::min();
  bool is_granting_ = false;
  std::set<InstanceName> dirty_;  ///< instances whose source or mirror has changed
  std::size_t in_flight_ = 0;
  std::string failure_;  ///< error of the last write; empty if it succeeded
  asio::steady_timer retry_;
  LiveView services_;
  std::unique_ptr<recipes::CachedView> mirrored_;
};

}  // namespace conclave::discovery
