#include "conclave/advice/last_word.hpp"

#include <algorithm>
#include <utility>

namespace conclave::advice {
namespace {

using State = Report::Member::State;

/// Two members may each take the other for the better informed one.
constexpr int hops_max = 3;

void append(std::string& list, const char* separator, const std::string& item) {
  list.append(list.empty() ? "" : separator).append(item);
}

bool responds_in(const Report& report, const std::string& name) {
  const Report::Member* const member = report.member(name);
  return member != nullptr && member->state != State::unreachable;
}

/// Whether `peer` has data that a recovery would prefer to the report's newest copy, or that is as good.
bool matches_newest(const PeerReport& peer, const Report& report) {
  const auto newest = std::ranges::find_if(report.copies, &Report::Copy::newest);
  return newest != report.copies.end() && std::ranges::any_of(peer.copies, [&](const StateCopy& copy) {
           return copy.kind == StateCopy::Kind::member && is_same_history(copy.history, newest->history) &&
                  !is_ahead({newest->term, newest->index}, copy.position());
         });
}

/// Applies the rules in order. Each rule changes `report_`, or ends the consultation with a request or an error.
class Consultation {
 public:
  explicit Consultation(const Evidence& evidence) : evidence_(evidence) {}

  Word run() {
    for (const auto rule :
         {&Consultation::find_members, &Consultation::take_first, &Consultation::take_widest, &Consultation::take_best,
          &Consultation::check_recovering, &Consultation::check_leader, &Consultation::check_eviction, &Consultation::check_links,
          &Consultation::check_timelines, &Consultation::confirm_silence}) {
      if (End end = (this->*rule)()) return std::move(*end);
    }
    return report_;
  }

 private:
  using End = std::optional<Word>;

  /// Where the operator reaches a member of `report_`; empty: nowhere. Its advertised address may lead to another, as 127.0.0.1
  /// does.
  [[nodiscard]] std::string address_of(const std::string& name) const {
    const Report::Member* const member = report_.member(name);
    for (const auto& [address, peer] : evidence_.described)
      if (member != nullptr && peer && describes(*peer, *member)) return address;
    return {};
  }

  /// Null: it has not been requested yet.
  [[nodiscard]] const Result<Report>* diagnosis_at(const std::string& address) const {
    const auto found = evidence_.diagnosed.find(address);
    return found == evidence_.diagnosed.end() ? nullptr : &found->second;
  }

  End find_members() {
    std::vector<std::string> addresses = uncalled_voters(evidence_.described);
    const auto add = [&](const std::string& address) {
      if (!address.empty() && !evidence_.described.contains(address) && std::ranges::count(addresses, address) == 0)
        addresses.push_back(address);
    };
    const auto add_members = [&](const Report& report) {
      for (const Report::Member& member : report.members) {
        const auto is_it = [&](const auto& entry) { return entry.second && describes(*entry.second, member); };
        if (std::ranges::none_of(evidence_.described, is_it)) add(member.client_address);
      }
    };
    std::ranges::for_each(evidence_.endpoints, add);
    if (evidence_.earlier) add_members(*evidence_.earlier);
    for (const auto& [address, report] : evidence_.diagnosed)
      if (report) add_members(*report);
    return addresses.empty() ? End() : Describe{std::move(addresses)};
  }

  End take_first() {
    Error all{Errc::not_sent, {}};
    const auto note = [&](const Error& failure) {
      if (failure.code != Errc::not_sent && all.code != Errc::permission_denied) all.code = failure.code;
      append(all.context, "; ", failure.context);
    };
    for (const std::string& endpoint : evidence_.endpoints) {
      const Result<PeerReport>& peer = evidence_.described.at(endpoint);
      if (!peer || peer->starting) {
        note(peer ? Error{Errc::no_leader, peer->name + " is starting; retry in a moment"} : peer.error());
        continue;
      }
      const Result<Report>* const report = diagnosis_at(endpoint);
      if (report == nullptr) return Diagnose{endpoint};
      if (*report) {
        report_ = **report;
        return {};
      }
      note(report->error());
    }
    if (all.code == Errc::not_sent)
      all.context +=
          "; if the members have just been started, retry in a moment; otherwise start a member, or run `conclavectl doctor "
          "--config FILE` on its machine";
    return all;
  }

  /// A member that was restored alone knows nobody else, and finds all well. Its former peers know it.
  End take_widest() {
    for (const std::string& endpoint : evidence_.endpoints) {
      const Result<PeerReport>& peer = evidence_.described.at(endpoint);
      const auto is_it = [&](const Report::Member& member) { return describes(*peer, member); };
      const bool has_leader = report_.step == Step::none || !report_.leader.empty();
      if (!has_leader || !peer || std::ranges::any_of(report_.members, is_it)) continue;
      const Result<Report>* const other = diagnosis_at(endpoint);
      if (other == nullptr) return Diagnose{endpoint};
      if (*other && (responds_in(**other, report_.seen_by) || responds_in(**other, report_.leader))) report_ = **other;
    }
    return {};
  }

  /// The leader knows most, or else the member that would recover the cluster.
  End take_best() {
    for (int hops = 0; hops < hops_max; ++hops) {
      const std::string best = report_.step == Step::recover ? report_.targets.at(0) : report_.leader;
      const std::string address = address_of(best);
      if (best == report_.seen_by || address.empty()) break;
      const Result<Report>* const better = diagnosis_at(address);
      if (better == nullptr) return Diagnose{address};
      if (!*better && better->error().code == Errc::permission_denied) return better->error();
      if (!*better || (report_.step != Step::recover && (*better)->member(report_.seen_by) == nullptr)) break;
      report_ = **better;
    }
    return {};
  }

  End check_recovering() {
    const auto busy = std::ranges::find(report_.members, State::recovering, &Report::Member::state);
    if (evidence_.orders_recovery || busy == report_.members.end() || !report_.leader.empty()) return {};
    return withhold(busy->name + " is recovering or restoring the cluster: " + busy->detail);
  }

  /// A leader that has lost its quorum notices that only after an election timeout or two.
  End check_leader() {
    if (report_.leader.empty() || is_for_recover(report_.step)) return {};
    std::string address = address_of(report_.leader);
    if (address.empty()) address = address_of(report_.seen_by);
    if (address.empty()) return {};
    const std::vector<PeerReport::Voter>& voters = evidence_.described.at(address)->voters;
    const auto running = std::ranges::count_if(voters, [&](const PeerReport::Voter& voter) {
      const Report::Member* const member = report_.member(voter.name);
      return member != nullptr && member->state == State::running;
    });
    if (voters.empty() || running > std::ssize(voters) / 2) return {};
    const std::string leader = std::exchange(report_.leader, {});
    return withhold(leader + " still acts as the leader, but " + report_.seen_by + " finds only " + std::to_string(running) +
                    " of " + std::to_string(voters.size()) +
                    " voters running; retry in a moment, and if this lasts, check the network and the peer certificates");
  }

  /// A member gives up its data only for a leader that it sees itself.
  End check_eviction() {
    if (report_.step != Step::evict || report_.leader.empty()) return {};
    for (const std::string& target : report_.targets) {
      const std::string address = address_of(target);
      if (address.empty()) continue;
      const Result<Report>* const own = diagnosis_at(address);
      if (own == nullptr) return Diagnose{address};
      if (*own && (*own)->step == Step::choose) {  // it would refuse the default, and the leader may not know why
        report_ = **own;
        return {};
      }
      if (!*own || (*own)->member(report_.leader) != nullptr) continue;
      report_.problem += "; " + target +
                         " does not know the other members: stop it, move its data directory away, start it with the same options "
                         "as the others, and run the doctor again";
      report_.step = Step::configure;
      if (report_.member(target)->is_member) continue;
      report_.problem +=
          "; but if it is another cluster at the address of a retired member, take that address out of your endpoints and of "
          "--members";
      std::erase_if(report_.choices, [&](const Choice& choice) { return choice.member == target; });
    }
    return {};
  }

  /// A member cannot tell a dead peer from a broken link, but the operator may reach both ends. The doctor must not advise starting
  /// a member that runs, and never a recovery beside a quorum or without a member's data.
  End check_links() {
    const bool recovers = report_.step == Step::recover;
    if (!recovers && report_.step != Step::start) return {};
    std::map<std::string, std::string> hidden;  // by name, because a member may respond at two addresses
    bool has_quorum = !report_.leader.empty();
    for (const auto& [address, peer] : evidence_.described) {
      if (!peer) continue;
      const std::string& name = peer->name;
      if (peer->starting) return withhold(name + " is starting");
      const Report::Member* const member = report_.member(name);
      const bool serves = std::ranges::any_of(peer->copies, &StateCopy::serves);
      const auto is_it = [&found = *peer](const Report::Member& one) { return describes(found, one); };
      if (member != nullptr && member->state == State::unreachable) {
        hidden[name] = " (" + member->detail + ")";
      } else if (recovers && (serves || (std::ranges::none_of(report_.members, is_it) && matches_newest(*peer, report_)))) {
        hidden[name] = "";
      }
      has_quorum = has_quorum || serves;
    }
    if (hidden.empty()) return {};
    std::string names;
    for (const auto& [name, detail] : hidden) append(names, " and ", name + detail);
    return withhold((has_quorum ? "a quorum serves, but " : "") + report_.seen_by + " cannot reach " + names +
                    ", which this command does reach; check the network and the peer certificates between these members, and that "
                    "--endpoints names only one cluster");
  }

  /// Two clusters that do not reach each other both find all well.
  End check_timelines() {
    Descriptions endpoints;
    for (const std::string& endpoint : evidence_.endpoints) endpoints.emplace(endpoint, evidence_.described.at(endpoint));
    const std::string split = split_among(endpoints);
    // Or they compete for a third member, which then cannot choose between them.
    const auto serves_unseen = [&](const auto& entry) {
      return entry.second && std::ranges::any_of(entry.second->copies, &StateCopy::serves) &&
             report_.member(entry.second->name) == nullptr;
    };
    if (split.empty() || (report_.step != Step::none && (report_.leader.empty() || std::ranges::none_of(endpoints, serves_unseen))))
      return {};
    withhold(split + "; stop the members of the obsolete one, or check that --endpoints names only one cluster");
    report_.step = Step::configure;
    return {};
  }

  /// A process opens its ports a moment after its start, closes them between two states, and may miss a probe on a busy machine.
  End confirm_silence() {
    if (report_.step != Step::recover && report_.step != Step::start) return {};
    const auto has_fallen_silent = [&](const Report::Member& member) {
      return member.state != State::unreachable && !responds_in(report_, member.name);
    };
    const std::optional<Report>& earlier = evidence_.earlier;
    if (earlier && earlier->step == report_.step && std::ranges::none_of(earlier->members, has_fallen_silent)) return {};
    return LookAgain{report_};
  }

  End withhold(std::string problem) {
    report_ = withheld(report_, std::move(problem));
    return {};
  }

  const Evidence& evidence_;
  Report report_;
};

}  // namespace

Word last_word(const Evidence& evidence) { return Consultation(evidence).run(); }

Report for_stopped_member(Report report) {
  const bool recovers = report.step == Step::recover;
  if (report.step == Step::start || (recovers && report.targets.at(0) != report.seen_by)) return report;
  if (recovers) report.problem += "; start " + report.seen_by + ", then run `conclavectl recover`";
  report.step = Step::start;
  report.targets = {report.seen_by};
  return report;
}

Report withheld(Report report, std::string problem) {
  report.step = Step::wait;
  report.problem = std::move(problem);
  report.targets.clear();
  report.choices.clear();
  report.loses.clear();
  report.plan.clear();
  report.missing_voters = 0;
  return report;
}

bool describes(const PeerReport& report, const Report::Member& member) {
  // The address tells a member from its clone, and from the machine that had its name before.
  return report.name == member.name && report.client_address == member.client_address;
}

std::vector<std::string> uncalled_voters(const Descriptions& described) {
  std::vector<std::string> addresses;
  for (const auto& entry : described) {
    if (!entry.second) continue;
    for (const PeerReport::Voter& voter : entry.second->voters) {
      const std::string& address = voter.client_address;
      const auto covers = [&](const auto& other) {
        return other.first == address ||
               (other.second && describes(*other.second, {.name = voter.name, .client_address = address}));
      };
      if (!address.empty() && std::ranges::none_of(described, covers) && std::ranges::count(addresses, address) == 0)
        addresses.push_back(address);
    }
  }
  return addresses;
}

std::string split_among(const Descriptions& described) {
  std::vector<std::pair<std::string, StateCopy>> serving;
  for (const auto& [address, peer] : described) {
    if (!peer) continue;
    const auto copy = std::ranges::find_if(peer->copies, &StateCopy::serves);
    if (copy == peer->copies.end()) continue;
    const std::string text =
        address + " has timeline " + to_string(copy->history.timeline) + " of cluster " + to_string(copy->history.cluster);
    for (const auto& [other_text, other] : serving) {
      if (!is_same_history(*copy, other)) return "the endpoints serve two timelines: " + other_text + ", and " + text;
    }
    serving.emplace_back(text, *copy);
  }
  return {};
}

}  // namespace conclave::advice
