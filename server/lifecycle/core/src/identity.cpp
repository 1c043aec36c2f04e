#include "conclave/lifecycle_core/identity.hpp"
#include <algorithm>
#include "conclave/base/name_hash.hpp"
#include "conclave/engine/member_id.hpp"

namespace conclave::lifecycle {

std::string encode_peers(const PeersNote& note) {
  if (note.peers.empty()) return {};
  std::string text = note.name + " " + note.token + "\n";
  for (const ListedMember& peer : note.peers) text += peer.name + " " + peer.peer_address + "\n";
  return text + std::to_string(NameHash().add(text).value()) + "\n";
}

std::optional<PeersNote> decode_peers(const std::string& text) {
  std::vector<std::string> words(1);
  for (const char letter : text) {
    if (letter == ' ' || letter == '\n') {
      words.emplace_back();
    } else {
      words.back() += letter;
    }
  }
  if (words.size() < 2) return std::nullopt;
  PeersNote note{words[0], words[1], {}};
  // The checksum and an empty word come last.
  for (std::size_t i = 2; i + 3 < words.size(); i += 2) note.peers.push_back({words[i], words[i + 1]});
  if (encode_peers(note) != text) return std::nullopt;
  return note;
}

std::vector<std::string> other_tokens(const std::string& token) {
  std::vector<std::string> defaults{"conclave", "etcd-cluster"};
  if (std::erase(defaults, token) == 0) return {};
  return defaults;
}

bool is_same_token(const std::string& one, const std::string& other) {
  return one == other || std::ranges::count(other_tokens(one), other) != 0;
}

Identity identity_of(const Config& config, const Owner* owner) {
  Identity self{config.name, config.token, config.members};
  if (owner == nullptr) return self;
  if (!config.token_given || is_same_token(config.token, owner->token)) self.token = owner->token;
  if (!config.name_given) self.name = owner->name;
  if (self.token == owner->token) self.cluster = owner->cluster;
  if (self.token == owner->token && self.name == owner->name) self.member = owner->member;
  return self;
}

std::uint64_t token_hash(const std::string& token) { return NameHash().add("token").add(token).value(); }

ClusterId cluster_id(const Config& config, const Identity& self) {
  if (!self.cluster.is_zero()) return self.cluster;
  return engine::cluster_id(self.token, self.members, config.start.list == StartRules::List::self);
}

Result<raft::Membership> bootstrap_membership(const Config& config, const Identity& self) {
  auto membership = engine::founding_membership(self.token, self.members);
  if (!membership) return membership;
  const auto own = std::ranges::find(membership->members, self.id(), &raft::Member::id);
  membership->timeline.founding = own != membership->members.end();  // else this member joins
  if (own != membership->members.end()) own->client_address = config.client_address;
  return membership;
}

std::vector<ListedMember> known_members(const Config& config, const Identity& self) {
  std::vector<ListedMember> members = config.start.waits_for_all ? self.members : std::vector<ListedMember>();
  if (!config.recover_from.name.empty() && std::ranges::count(members, config.recover_from) == 0)
    members.push_back(config.recover_from);
  return members;
}

}  // namespace conclave::lifecycle
