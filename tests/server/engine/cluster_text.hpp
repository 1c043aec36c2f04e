#pragma once

#include <iterator>
#include <sstream>
#include <stdexcept>

#include "conclave/engine/next_step.hpp"

/// A cluster as its leader sees it, from lines of text.
namespace conclave::engine::test {

/// "n2 votes silent=40": one member in a line. Who is not silent has answered for an hour.
inline MemberSeen member_of(const std::string& line, std::uint64_t number) {
  std::istringstream words(line);
  MemberSeen member;
  member.id = MemberId(number);
  member.answers = member.was_heard = true;
  member.steady = std::chrono::hours(1);
  words >> member.name;
  for (std::string word; words >> word;) {
    const auto equals = word.find('=');
    const std::string what = word.substr(0, equals);
    const auto value = equals == std::string::npos || what == "zone" ? 0 : std::stoll(word.substr(equals + 1));
    if (what == "zone") {
      member.zone = word.substr(equals + 1);
    } else if (what == "replica") {
      member.standby = member.replica = true;
    } else if (what == "never-leads") {
      member.never_leads = true;
    } else if (what == "disk-low") {
      member.unfit_to_lead = true;
    } else if (what == "unconfirmed") {
      member.unconfirmed = true;
    } else if (what == "lags") {
      member.lags = true;
    } else if (what == "votes") {
      member.votes = true;
    } else if (what == "spare") {
      member.standby = true;
    } else if (what == "silent") {
      member.answers = false;
      member.silent = seconds(value);
      member.steady = {};
    } else if (what == "unheard") {
      member.was_heard = false;
    } else if (what == "back") {
      member.steady = seconds(value);
    } else if (what == "restarted") {
      member.restarted = true;
    } else if (what == "behind") {
      member.behind = static_cast<std::uint64_t>(value);
    } else {
      throw std::invalid_argument(word);
    }
  }
  return member;
}

/// "members: n1 n2 n3" and the like. Returns false for any other line.
inline bool read_setting(const std::string& line, raft::ClusterSettings& settings) {
  std::istringstream words(line);
  std::string key;
  words >> key;
  const std::vector<std::string> names{std::istream_iterator<std::string>(words), {}};
  if (key == "members:") settings.members = names;
  if (key == "spare-members:") settings.spare_members = names;
  if (key == "replica-members:") settings.replica_members = names;
  if (key == "leader-zone:") settings.leader_zone = names.at(0);
  return key.ends_with(':');
}

}  // namespace conclave::engine::test
