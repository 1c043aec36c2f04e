#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "conclave/base/reserve.hpp"
#include "conclave/client/types.hpp"

/// What a program can ask, as one variant: every call of the client becomes one of these.
namespace conclave {

/// A replicated command. All but renewals are carried out exactly once, however often they are sent.
struct Write {
  /// A new lease.
  struct LeaseGrant {
    LeaseId id{};  ///< zero: the server chooses
    std::chrono::milliseconds ttl{};
    std::string owner;
    std::string note;
  };
  /// Ends a lease; its keys are deleted.
  struct LeaseRevoke {
    LeaseId id{};
  };
  /// Renews leases once.
  struct LeaseRenew {
    std::vector<LeaseId> ids;
  };
  /// Forgets the history up to and including a revision.
  struct Compact {
    Revision revision{};
  };
  std::variant<PutOp, DeleteOp, Txn, LeaseGrant, LeaseRevoke, LeaseRenew, Compact> body;
  std::vector<Guard> guards{};
  Reserve reserve = Reserve::none;  ///< work queues set it; before machine version 8 it makes the write `unsupported`
};

/// Something that changes nothing, with how recent it is to be.
struct Read {
  /// How long a lease has.
  struct LeaseTimeToLive {
    LeaseId id{};
    bool with_keys = false;
  };
  /// One page of the leases.
  struct LeaseList {
    LeaseId from{};
    std::uint32_t count_max = 0;
  };
  /// Who may do what, as far as the user may see it.
  struct AccessRules {};
  std::variant<RangeOp, Txn, LeaseTimeToLive, LeaseList, AccessRules> query;
  Consistency consistency = Consistency::linearizable;
  Revision revision{};
  std::chrono::milliseconds age{};
  std::vector<Guard> guards{};
};

/// Questions about the member that is asked or the cluster; never retried on another member when the question is about one.
struct Ask {
  /// How the member is that is asked.
  struct Status {};
  /// Who belongs to the cluster.
  struct MemberList {};
  /// Hands the leadership over.
  struct MoveLeader {
    MemberId to{};  ///< zero: the most caught-up other voter
  };
  /// A checksum of the state of the member that is asked.
  struct Hash {};
  /// A new member: it learns first and votes when it has caught up.
  struct MemberAdd {
    std::string name;
    std::string peer_address;  ///< HOST:PORT
    bool standby = false;      ///< a spare: it votes only when it takes another's place
    bool replica = false;      ///< a read replica: it never votes. If members are declared, the declaration decides both
  };
  /// A member leaves the cluster.
  struct MemberRemove {
    std::string name;
  };
  /// Where the other members reach a member from now on.
  struct MemberUpdate {
    std::string name;
    std::string peer_address;  ///< HOST:PORT
  };
  /// New settings, made from those that are in force: refused if others are by now.
  struct ClusterApply {
    ClusterSettings settings;
  };
  /// Reads one SnapshotChunk of the member's whole state. Offset zero makes the member take the snapshot, and its total size releases
  /// it. Errors: cancelled (the member no longer has it: start again), timeout (it is still being taken: repeat the request).
  struct Snapshot {
    std::uint64_t id = 0;  ///< random and not zero; the same in all requests for one snapshot
    std::uint64_t offset = 0;
    Revision at_least{};  ///< the snapshot has this revision or a later one
  };
  /// Reads one RevisionTimePage.
  struct RevisionTimes {
    Revision from{};  ///< the page begins with the last row at or before this revision
  };
  std::variant<Status, MemberList, MoveLeader, Hash, MemberAdd, MemberRemove, MemberUpdate, ClusterApply, AccessChange, Snapshot,
               RevisionTimes>
      body;
};
/// A request for status or administration: the usual name of Ask.
using AdminRequest = Ask;

using Request = std::variant<Write, Read, Ask>;

}  // namespace conclave
