#include "conclave/backup/origin.hpp"

#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>

#include "conclave/backup/checksummed.hpp"
#include "conclave/base/hex.hpp"
#include "conclave/codec/settings_codec.hpp"

namespace conclave::backup {

std::vector<ListedMember> members_of(const raft::Membership& membership) {
  std::vector<ListedMember> members;
  for (const raft::Member& member : membership.members) members.push_back({member.name, member.peer_address});
  return members;
}

std::vector<std::string> awaited_in(const raft::Membership& membership) {
  std::vector<std::string> names;
  for (const raft::Member& member : membership.members)
    if (member.incarnation.is_zero()) names.push_back(member.name);
  return names;
}

Labels labels_of(const Origin& origin) {
  Labels labels =
      origin_labels(origin.timeline, origin.settings ? codec::encode_restorable_settings(*origin.settings) : std::string());
  for (const ListedMember& member : origin.members) {
    std::string& list = labels["members"];
    list.append(list.empty() ? "" : ",").append(member.name).append("=").append(member.peer_address);
  }
  if (!origin.awaited.empty()) labels["awaited"] = absl::StrJoin(origin.awaited, ",");
  return labels;
}

Labels origin_labels(TimelineId timeline, ByteView encoded_settings) {
  Labels labels;
  if (!timeline.is_zero()) labels["timeline"] = to_string(timeline);
  if (!encoded_settings.empty()) labels["settings"] = to_hex(encoded_settings);
  return labels;
}

Origin origin_in(const Labels& labels) {
  Origin origin{TimelineId(number_in(labels, "timeline"))};
  if (const auto found = labels.find("settings"); found != labels.end()) {
    if (const auto bytes = from_hex(found->second)) origin.settings = codec::decode_settings(*bytes);
  }
  if (const auto found = labels.find("members"); found != labels.end()) {
    for (const auto item : absl::StrSplit(found->second, ',')) {
      const std::pair<std::string, std::string> member = absl::StrSplit(item, '=');
      origin.members.push_back({member.first, member.second});
    }
  }
  if (const auto found = labels.find("awaited"); found != labels.end()) origin.awaited = absl::StrSplit(found->second, ',');
  return origin;
}

}  // namespace conclave::backup
