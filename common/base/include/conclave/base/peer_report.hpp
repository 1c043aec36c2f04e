#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "conclave/base/ids.hpp"
#include "conclave/base/name_hash.hpp"
#include "conclave/base/state_copy.hpp"

namespace conclave {

/// A member's state as its peers see it. Numbers are never reused.
enum class MemberState : std::uint8_t {
  running = 1,
  impaired = 2,      ///< it runs, but its disk is damaged, full or stalled
  empty = 3,         ///< it has no data, and agrees to found a cluster
  blocked = 4,       ///< it has no data, and does not agree
  not_admitted = 5,  ///< it has no data, and only an operator can add it to the cluster
  closed = 6,        ///< it has data, but does not run on it
  damaged = 7,       ///< it has data that it cannot read
};
[[nodiscard]] constexpr bool runs_engine(MemberState state) {
  return state == MemberState::running || state == MemberState::impaired;
}
[[nodiscard]] constexpr bool lacks_data(MemberState state) {
  return state == MemberState::empty || state == MemberState::blocked || state == MemberState::not_admitted;
}

/// What a member tells a peer that inquires. Its sentences are for operators, and no decision reads them.
struct PeerReport {
  struct Voter {
    Incarnation incarnation;
    std::string name;
    std::string peer_address;
    std::string client_address;
    MemberId id{};  ///< zero: the one that follows from the name
    bool operator==(const Voter&) const = default;
  };

  MemberState state = MemberState::running;
  std::uint64_t plan = 0;  ///< hash of the options that founders must share
  std::string obstacle{};  ///< why it is impaired, or does not agree to found a cluster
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

  // Of any member.
  std::string client_address{};
  std::vector<StateCopy> copies{};  ///< in its data directory; without `holder` and `place`
  std::string waits_for{};          ///< why it does not run; empty: it does
  bool recovering = false;          ///< it is about to found the successor of its cluster
  Index stored{};                   ///< the last committed entry that it has flushed; zero unless it runs
  std::string name{};
  bool starting = false;  ///< with MemberState::closed: it loads its data, and needs no operator
  bool log_lost = false;  ///< it lacks entries that it had acknowledged, and so runs without voting

  [[nodiscard]] static std::uint64_t hash_of(const std::string& name) { return NameHash().add(name).value(); }
  [[nodiscard]] bool declares(const std::string& name) const { return std::ranges::count(declared, hash_of(name)) != 0; }
  bool operator==(const PeerReport&) const = default;
};

}  // namespace conclave
