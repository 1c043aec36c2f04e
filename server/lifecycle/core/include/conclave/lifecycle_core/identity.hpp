#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>
#include "conclave/base/time.hpp"
#include "conclave/engine/initial_members.hpp"
#include "conclave/evidence/own_view.hpp"
#include "conclave/lifecycle_core/start_mode.hpp"

/// What a member's options say of it, and how its data directory completes that.
namespace conclave::lifecycle {

using evidence::Administrators;
using evidence::Identity;
using evidence::OwnView;
using evidence::unknown_incarnation;
using peering::PeerAnswer;

/// The Config::recovery_id that stands for this option of etcd. A start without the option forgets that the id was used.
inline constexpr const char* forced_recovery_id = "the option --force-new-cluster";

/// The options that a member's life depends on.
struct Config {
  StartRules start{};
  std::string name;
  std::string token;
  bool name_given = true;  ///< false: a data directory's own name counts
  bool token_given = true;
  std::string data_dir{};  ///< for messages
  std::string peer_address{};
  bool peer_address_given = true;  ///< false: it is the default, or has a random port
  std::string client_address{};
  std::vector<ListedMember> members{};   ///< as StartRules::list says, sorted by name
  std::vector<ListedMember> standbys{};  ///< spares and replicas, whose data prevents a new cluster
  bool standby = false;                  ///< it joins as a spare
  bool replica = false;                  ///< it joins as a read replica
  std::string restore_from{};
  ListedMember recover_from{};
  std::string recovery_id{};
  Duration recover_after{};  ///< zero: never
  Duration election_timeout = seconds(1);
  std::string import_token{};  ///< with etcd's flags: the token that an imported cluster has by default; else empty
};

/// Whose data a directory holds.
struct Owner {
  std::string name;
  std::string token;
  ClusterId cluster;
  MemberId member;
};

/// What a member keeps beside its data, so that it finds its cluster again when the data is damaged or given up.
struct PeersNote {
  std::string name;
  std::string token;
  std::vector<ListedMember> peers;
  bool operator==(const PeersNote&) const = default;
};
/// Empty without peers.
[[nodiscard]] std::string encode_peers(const PeersNote& note);
/// Nothing if the text is empty or damaged.
[[nodiscard]] std::optional<PeersNote> decode_peers(const std::string& text);

/// The other tokens that count as `token`: conclave's default and etcd's default count as one.
[[nodiscard]] std::vector<std::string> other_tokens(const std::string& token);
[[nodiscard]] bool is_same_token(const std::string& one, const std::string& other);

/// `owner` is null for an empty directory. Its ids are left out where the options contradict it, which opening it then reports.
[[nodiscard]] Identity identity_of(const Config& config, const Owner* owner = nullptr);
/// What a member that is not sure of its cluster can still compare. The same in every version.
[[nodiscard]] std::uint64_t token_hash(const std::string& token);
/// The known id, else the one that follows from the token and the list. Never zero.
[[nodiscard]] ClusterId cluster_id(const Config& config, const Identity& self);
/// The membership in which all of the list vote. Two names with the same id are invalid_argument.
[[nodiscard]] Result<raft::Membership> bootstrap_membership(const Config& config, const Identity& self);
/// The addresses that the options add to a member's stored peers: --members, which the operator keeps current, and the survivor of
/// --recover-from. The lists of the other modes describe the day of the first start, and may name strangers by now.
[[nodiscard]] std::vector<ListedMember> known_members(const Config& config, const Identity& self);

}  // namespace conclave::lifecycle
