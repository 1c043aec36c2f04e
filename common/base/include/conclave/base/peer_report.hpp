#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "conclave/base/ids.hpp"
#include "conclave/base/name_hash.hpp"
#include "conclave/base/state_copy.hpp"

namespace conclave {

/// What a member tells one that has no data, so that the latter can decide whether to found a cluster, join one, or wait.
struct PeerReport {
  struct Voter {
    Incarnation incarnation;
    std::string name;
    std::string peer_address;
    std::string client_address;
    MemberId id{};  ///< zero: the one that follows from the name
    bool operator==(const Voter&) const = default;
  };

  // Of a member that has no data either.
  bool empty = false;
  std::uint64_t plan = 0;  ///< hash of the options that founders must share
  std::string obstacle{};  ///< why it does not agree to found a cluster; empty: it agrees
  Index backup_index{};    ///< how far the backup to restore from reaches, as this member sees it

  // Of a member with data.
  bool leads = false;            ///< it leads, and its membership is committed
  bool founding = false;         ///< `voters` is the whole first membership of a cluster that began empty
  bool asker_listed = false;     ///< its membership has the asker's name
  bool asker_connected = false;  ///< it has a link from a running member of that name
  bool asker_standby = false;
  std::vector<Voter> voters{};  ///< as many as fit into a hello
  MemberId asker_id{};          ///< of a listed asker; zero: the one that follows from its name
  bool asker_replica = false;
  /// hash_of() the names of all declared members, which themselves might not fit into a hello; empty: none are declared.
  std::vector<std::uint64_t> declared{};

  // Of any member, from version 0.3 on.
  std::string client_address{};
  std::vector<StateCopy> copies{};  ///< in its data directory; without `holder` and `place`
  std::string waits_for{};          ///< why it does not run; empty: it does
  bool recovering = false;          ///< it is about to found the successor of its cluster

  [[nodiscard]] static std::uint64_t hash_of(const std::string& name) { return NameHash().add(name).value(); }
  [[nodiscard]] bool declares(const std::string& name) const { return std::ranges::count(declared, hash_of(name)) != 0; }
  bool operator==(const PeerReport&) const = default;
};

}  // namespace conclave
