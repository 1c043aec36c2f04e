#include "leadership/leader_policy.hpp"

#include <array>
#include <map>

#include "cluster_text.hpp"
#include "conclave/base/overload.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::engine::test {
namespace {

/// n1 decides. It has led a cluster of the sound voters n1, n2 and n3 for an hour, except for what a row says. Times are in
/// seconds, and the election timeout is one.
struct PolicyRow {
  std::string_view n1;
  std::string_view n2;
  std::string_view n3;
  std::string_view setting;
  std::string_view decision;
};

// clang-format off
constexpr auto policy_rows = std::to_array<PolicyRow>({
  {"", "", "", "", "stay"},

  // One rule chooses the successor: it responds, is fit and has caught up; then the operator's wishes count, and then the log.
  {"stopping", "behind=2", "behind=1", "", "n3: this member is shutting down"},
  {"stopping", "behind=2", "silent=1", "", "n2: this member is shutting down"},
  {"stopping", "behind=2", "disk-low", "", "n2: this member is shutting down"},
  {"stopping", "behind=2", "never-leads", "", "n2: this member is shutting down"},
  {"stopping", "behind=2 zone=b", "zone=c", "leader-zone: b", "n2: this member is shutting down"},
  {"stopping", "", "behind=2", "spare-members: n2", "n3: this member is shutting down"},
  {"stopping", "behind=9000", "never-leads", "", "n3: this member is shutting down"},
  {"stopping", "behind=9000", "silent=1", "", "n2: this member is shutting down"},
  {"stopping", "disk-low", "silent=1", "", "stay"},

  // A leader whose disk is in trouble goes, whatever the operator prefers. It tries once in each election timeout.
  {"short-of-space zone=a", "", "", "leader-zone: a", "n2, with a warning: disk space is low"},
  {"short-of-space", "disk-low", "never-leads", "", "n3, with a warning: disk space is low"},
  {"short-of-space", "disk-low", "disk-low", "", "stay"},
  {"short-of-space tried=0", "", "", "", "stay"},
  {"short-of-space tried=1", "", "", "", "n2, with a warning: disk space is low"},
  {"damaged", "", "", "", "n2, with a warning: the database is damaged"},

  // Only a leader that stops tries a successor that lags. Time decides that, and not the number of entries.
  {"short-of-space", "disk-low", "lags behind=5", "", "stay: disk space is low; n3 takes over when it has caught up"},
  {"short-of-space", "disk-low", "behind=9000", "", "n3, with a warning: disk space is low"},
  {"short-of-space", "lags", "never-leads", "", "n3, with a warning: disk space is low"},
  {"slow", "disk-low", "lags", "", "stay, with a warning"},
  {"never-leads", "disk-low", "lags", "", "stay: n1 was started with --never-lead, but no other voter can take over"},
  {"stopping", "disk-low", "lags", "", "n3: this member is shutting down"},

  // A stalled disk ends a leadership only when it is far behind, and the others have shown that they commit without it.
  {"stalled far-behind others-ahead all-committed", "", "", "", "n2, with a warning: a write of the log is taking too long"},
  {"stalled others-ahead all-committed", "", "", "", "stay"},
  {"stalled far-behind all-committed", "", "", "", "stay"},
  {"stalled far-behind others-ahead", "", "silent=60", "", "stay"},

  // A slow leader goes, unless the load or the disks make it slow, or it would get the leadership back.
  {"slow", "", "", "", "n2, with a warning: the followers reach each other much faster than this member"},
  {"slow flooded", "", "", "", "stay"},
  {"slow commit-stalled", "", "", "", "stay"},
  {"slow zone=a", "", "", "leader-zone: a", "stay, with a warning"},
  {"slow", "never-leads", "disk-low", "", "stay, with a warning"},

  // The leader's zone: only to a steady voter that is fit and has caught up, not right after an election, and seldom.
  {"", "", "zone=c", "leader-zone: c", "n3: the leader should be in zone c; n3 takes over"},
  {"leading=9", "", "zone=c", "leader-zone: c", "stay: the leader should be in zone c; n3 takes over in a few seconds"},
  {"tried=9", "", "zone=c", "leader-zone: c", "stay: the leader should be in zone c; n3 takes over"},
  {"", "", "zone=c back=9", "leader-zone: c", "stay: the leader should be in zone c, but no voter there is ready to lead"},
  {"", "", "zone=c disk-low", "leader-zone: c", "stay: the leader should be in zone c, but no voter there is ready to lead"},
  {"", "", "zone=c never-leads", "leader-zone: c", "stay: the leader should be in zone c, but no voter there is ready to lead"},
  {"", "", "zone=c behind=9000", "leader-zone: c", "stay: the leader should be in zone c, but no voter there is ready to lead"},

  // A voter with --never-lead hands over at once, but leads for as long as no other voter is fit and has caught up.
  {"never-leads leading=0", "back=1", "never-leads", "", "n2: n1 was started with --never-lead; n2 takes over"},
  {"never-leads leading=0", "", "unconfirmed", "", "stay: the new leader waits to hear from n3"},
  {"never-leads", "behind=9000", "never-leads", "", "stay: n1 was started with --never-lead, but no other voter can take over"},
  {"never-leads", "disk-low", "disk-low", "", "stay: n1 was started with --never-lead, but no other voter can take over"},

  // A change of the membership goes first, and may itself need another leader.
  {"changing", "", "zone=c", "leader-zone: c", "stay"},
  {"never-leads", "", "", "members: n1 n2", "stay"},
  {"", "behind=1", "", "members: n2 n3", "n3: n1 must give up its vote, and hands over to n3"},
  {"", "behind=1", "", "members: n2 n3 n4", "n3: n1 is not declared as a voter; n3 takes over"},

  // A follower deposes its leader together with a quorum, if its own disk can store a vote, and once in ten election timeouts.
  {"follows", "", "", "", "stay"},
  {"follows quorum-agrees", "", "", "", "depose: the leader responds later than the election timeout, and the others do not"},
  {"follows leader-stalled", "", "", "", "stay"},
  {"follows leader-stalled quorum-agrees", "", "", "", "depose: the leader commits nothing, and a quorum can work without it"},
  {"follows quorum-agrees stalled", "", "", "", "stay"},
  {"follows quorum-agrees tried=9", "", "", "", "stay"},
});
// clang-format on

LeaderFacts facts_of(const PolicyRow& row) {
  LeaderFacts facts{.election_timeout = seconds(1)};
  bool follows = false;
  bool others_ahead = false;
  const std::map<std::string, bool*> flags{{"follows", &follows},
                                           {"others-ahead", &others_ahead},
                                           {"stopping", &facts.health.shutting_down},
                                           {"short-of-space", &facts.health.disk_space.low},
                                           {"damaged", &facts.health.needs_rejoin},
                                           {"stalled", &facts.health.disk_stalled},
                                           {"far-behind", &facts.health.disk_too_far_behind},
                                           {"commit-stalled", &facts.health.commit_stalled},
                                           {"leader-stalled", &facts.health.leader_stalled},
                                           {"all-committed", &facts.all_committed},
                                           {"slow", &facts.is_reported_slow},
                                           {"flooded", &facts.was_flooded},
                                           {"changing", &facts.cluster.changing},
                                           {"quorum-agrees", &facts.quorum_wants_election}};
  const std::map<std::string, Duration*> times{{"tried", &facts.since_last_attempt}, {"leading", &facts.cluster.leading}};
  facts.cluster.leading = std::chrono::hours(1);
  std::string n1 = "n1 votes";
  std::istringstream words{std::string(row.n1)};
  for (std::string word; words >> word;) {
    const std::string key = word.substr(0, word.find('='));
    if (flags.contains(key)) {
      *flags.at(key) = true;
    } else if (times.contains(key)) {
      *times.at(key) = seconds(std::stoi(word.substr(key.size() + 1)));
    } else {
      n1.append(" ").append(word);
    }
  }
  facts.leads = !follows;
  facts.others_ahead_for = others_ahead ? facts.election_timeout : Duration{};
  facts.cluster.leader = MemberId(1);
  facts.cluster.just_elected = facts.cluster.leading <= seconds(2);
  facts.cluster.members = {member_of(n1, 1), member_of("n2 votes " + std::string(row.n2), 2),
                           member_of("n3 votes " + std::string(row.n3), 3)};
  read_setting(std::string(row.setting), facts.cluster.wanted);
  return facts;
}

std::string decision_text(const LeaderDecision& decision) {
  const auto rest = [](bool warns, const std::string& why) {
    return (warns ? ", with a warning" : "") + (why.empty() ? "" : ": " + why);
  };
  return std::visit(
      Overload{
          [&](const Stay& stay) { return "stay" + rest(stay.is_slow, stay.why); },
          [&](const Transfer& move) { return "n" + std::to_string(move.to.value()) + rest(move.is_trouble, move.why); },
          [&](const Depose& depose) { return "depose: " + depose.why; },
      },
      decision);
}

}  // namespace

TEST_CASE("the leader policy decides as the table says") {
  for (const PolicyRow& row : policy_rows) {
    INFO("n1: " << row.n1 << "; n2: " << row.n2 << "; n3: " << row.n3 << "; " << row.setting);
    CHECK(decision_text(decide_leadership(facts_of(row))) == row.decision);
  }
}

}  // namespace conclave::engine::test
