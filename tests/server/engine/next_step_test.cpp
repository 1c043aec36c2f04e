#include "conclave/engine/next_step.hpp"

#include <iterator>
#include <sstream>

#include "conclave/test/catch.hpp"
#include "conclave/test/datadriven.hpp"

using namespace conclave;
using namespace conclave::engine;
using conclave::test::Command;

namespace {

/// "n2 votes silent=40": one member in a line. Who is not silent has answered for an hour.
MemberSeen member_of(const std::string& line, std::uint64_t number) {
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

std::string text_of(const ClusterSeen& seen, const NextStep& step) {
  const auto name = [&](MemberId id) { return seen.members.at(id.value() - 1).name; };
  std::string change = "nothing";
  if (const auto* replace = std::get_if<Replace>(&step.change))
    change = "replace " + name(replace->gone) + " by " + name(replace->spare);
  if (const auto* promote = std::get_if<Promote>(&step.change)) change = "promote " + name(promote->learner);
  if (const auto* demote = std::get_if<Demote>(&step.change)) change = "demote " + name(demote->voter);
  if (const auto* swap = std::get_if<Swap>(&step.change)) change = "swap " + name(swap->voter) + " for " + name(swap->learner);
  if (const auto* remove = std::get_if<Remove>(&step.change)) change = "remove " + name(remove->member);
  if (const auto* hand_over = std::get_if<HandOver>(&step.change)) change = "hand over to " + name(hand_over->to);
  const std::string zone = zone_at_risk(seen);
  return change + "\n" + (step.text.empty() ? "" : step.text + "\n") + (zone.empty() ? "" : "alarm for zone " + zone + "\n");
}

/// "members: n1 n2 n3" and the like. Returns false for any other line.
bool read_setting(const std::string& line, raft::ClusterSettings& settings) {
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

/// The first member leads.
std::string see(const Command& command) {
  command.only({"replace-after", "after-start", "voters", "spares", "changing", "leading", "short-for"});
  ClusterSeen seen;
  seen.leader = MemberId(1);
  seen.changing = command.has("changing");
  seen.wanted.replace_after_millis = 1000 * command.number_or("replace-after", 600);
  seen.wanted.replace_after_start_millis = 1000 * command.number_or("after-start", 3600);
  seen.wanted.voters = static_cast<std::uint32_t>(command.number_or("voters", 0));
  seen.wanted.spares = static_cast<std::uint32_t>(command.number_or("spares", 0));
  seen.leading = seconds(command.number_or("leading", 3600));
  seen.just_elected = seen.leading <= seconds(2);
  seen.short_of_voters = seconds(command.number_or("short-for", 0));
  std::istringstream lines(command.input);
  for (std::string line; std::getline(lines, line);)
    if (!read_setting(line, seen.wanted)) seen.members.push_back(member_of(line, seen.members.size() + 1));
  return text_of(seen, next_step(seen));
}

}  // namespace

TEST_CASE("the next step of a leader is what the scripts say") {
  for (const auto& path : conclave::test::scripts_in(CONCLAVE_TEST_DIR "/testdata")) {
    INFO(path);
    CHECK(conclave::test::run_script(path, see) == "");
  }
}
