#include "conclave/engine/next_step.hpp"

#include <sstream>

#include "cluster_text.hpp"
#include "conclave/test/catch.hpp"
#include "conclave/test/datadriven.hpp"

using namespace conclave;
using namespace conclave::engine;
using namespace conclave::engine::test;
using conclave::test::Command;

namespace {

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
  const std::string text = step.text.empty() ? remark(seen) : step.text;
  return change + "\n" + (text.empty() ? "" : text + "\n") + (zone.empty() ? "" : "alarm for zone " + zone + "\n");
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
