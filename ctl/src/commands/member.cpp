#include <algorithm>
#include <cstdio>
#include <memory>

#include "commands.hpp"
#include "members.hpp"
#include "print.hpp"

namespace conclave::ctl {
namespace {

int run_member_list(Session& session) {
  const auto answer = session.client().members(session.call());
  if (!answer) return report(answer.error());
  Json list = Json::array();
  std::vector<std::vector<std::string>> rows = {{"MEMBER", "NAME", "PEER ADDRESS", "CLIENT ADDRESS", "KIND"}};
  const bool with_zones = std::ranges::any_of(answer->members, [](const Member& member) { return !member.zone.empty(); });
  const bool with_leads = std::ranges::any_of(answer->members, &Member::never_leads);
  if (with_zones) rows.back().emplace_back("ZONE");
  if (with_leads) rows.back().emplace_back("LEADS");
  for (const Member& member : answer->members) {
    list.push_back({{"ID", member.id.value()},
                    {"name", member.name},
                    {"peerURLs", {member.peer_address}},
                    {"clientURLs", {member.client_address}},
                    {"isLearner", !member.voter},
                    {"standby", member.standby},
                    {"replica", member.replica},
                    {"kind", member_kind(member)},
                    {"zone", member.zone},
                    {"never_leads", member.never_leads}});
    rows.push_back({to_string(member.id), member.name, member.peer_address, member.client_address, member_kind(member)});
    if (with_zones) rows.back().push_back(member.zone.empty() ? "-" : member.zone);
    if (with_leads) rows.back().emplace_back(member.never_leads || member.replica ? "never" : "may");
  }
  if (session.json())
    print_json({{"header", to_json(answer->header)}, {"members", std::move(list)}});
  else
    print_table(rows);
  return exit_ok;
}

int report_done(Session& session, const Result<void>& done, const std::string& text) {
  if (!done) return report(done.error());
  if (session.json())
    print_json(Json::object());
  else
    std::puts(text.c_str());
  return exit_ok;
}

Result<void> add_to_cluster(Session& session, Ask::MemberAdd member) {
  const auto reply = session.client().submit(Ask{std::move(member)}, session.timeout()).get();
  return reply ? Result<void>() : fail(reply.error());
}

/// A declaration decides the role, whatever was asked for.
std::string when_caught_up(Session& session, const Ask::MemberAdd& added) {
  Member member{.name = added.name, .peer_address = {}, .client_address = {}, .standby = added.standby, .replica = added.replica};
  if (const auto list = session.client().members(session.call())) {
    if (const auto found = std::ranges::find(list->members, added.name, &Member::name); found != list->members.end())
      member = *found;
  }
  const std::string role = member.replica ? "read replica" : member.standby ? "spare" : "voter";
  return "it becomes a " + role + " once it has caught up with the leader";
}

int run_member_add(Session& session, const std::string& member, bool standby, bool replica) {
  const auto equals = member.find('=');
  if (equals == std::string::npos) return usage_error("'" + member + "' is not NAME=HOST:PORT");
  const Ask::MemberAdd wanted{member.substr(0, equals), member.substr(equals + 1), standby, replica};
  if (const auto added = add_to_cluster(session, wanted); !added) return report(added.error());
  return report_done(session, {}, wanted.name + " was added; start it with --join; " + when_caught_up(session, wanted));
}

int run_member_remove(Session& session, const std::string& name) {
  return report_done(session, session.client().member_remove(name, session.call()), name + " was removed from the cluster");
}

int run_member_update(Session& session, const std::string& name, const std::string& peer) {
  return report_done(session, session.client().member_update(name, peer, session.call()),
                     name + " was updated; restart it so that it listens for peers at " + peer);
}

/// Removes the member and adds it with the same name and address. It gets a new ID, so its lost votes and log no longer count.
int run_member_replace(Session& session, const std::string& name) {
  const auto members = session.client().members(session.call());
  if (!members) return report(members.error());
  const auto found =
      std::find_if(members->members.begin(), members->members.end(), [&](const Member& member) { return member.name == name; });
  if (found == members->members.end())
    return usage_error("no member is named '" + name + "'; if it was already removed, run: conclavectl member add NAME=HOST:PORT");
  const auto removed = session.client().member_remove(name, session.call());
  if (!removed) return report(removed.error());
  const Ask::MemberAdd wanted{name, found->peer_address, found->standby && !found->replica, found->replica};
  if (const auto added = add_to_cluster(session, wanted); !added) {
    const char* const role = wanted.replica ? " --replica" : wanted.standby ? " --standby" : "";
    std::fprintf(stderr, "conclavectl: the member was removed but not added again; run: conclavectl member add %s=%s%s\n",
                 name.c_str(), wanted.peer_address.c_str(), role);
    return report(added.error());
  }
  return report_done(session, {},
                     name + " was replaced; start it with an empty data directory; " + when_caught_up(session, wanted));
}

}  // namespace

void add_member(CLI::App& app, Run& run) {
  CLI::App* member = app.add_subcommand("member", "Manage cluster membership");
  member->require_subcommand(1);
  member->add_subcommand("list", "List all members")->callback([&run] { run = run_member_list; });

  auto added = std::make_shared<std::string>();
  auto standby = std::make_shared<bool>(false);
  CLI::App* add = member->add_subcommand("add", "Add a member as a learner, which becomes a voter once it has caught up");
  // CLI11 2.4 allows neither = nor : in the name of an option.
  add->add_option("NEW_MEMBER", *added, "Name and peer address of the new member, as NAME=HOST:PORT; then start it with --join")
      ->required();
  CLI::Option* const as_spare =
      add->add_flag("--standby", *standby, "Keep the member as a spare (a standby learner) until it replaces a failed voter");
  auto replica = std::make_shared<bool>(false);
  add->add_flag("--replica", *replica, "Keep the member as a read replica, which never votes")->excludes(as_spare);
  add->callback([added, standby, replica, &run] {
    run = [added, standby, replica](Session& session) { return run_member_add(session, *added, *standby, *replica); };
  });

  auto moved = std::make_shared<std::string>();
  auto peer = std::make_shared<std::string>();
  CLI::App* update = member->add_subcommand("update", "Change a member's peer address; restart the member afterwards");
  update->add_option("NAME", *moved, "Member name")->required();
  update->add_option("--peer", *peer, "New peer address, used from the member's next start")->required();
  update->callback(
      [moved, peer, &run] { run = [moved, peer](Session& session) { return run_member_update(session, *moved, *peer); }; });

  const auto with_name = [&](const char* verb, const char* text, int (*act)(Session&, const std::string&)) {
    auto name = std::make_shared<std::string>();
    CLI::App* command = member->add_subcommand(verb, text);
    command->add_option("NAME", *name, "Member name")->required();
    command->callback([name, act, &run] { run = [name, act](Session& session) { return act(session, *name); }; });
  };
  with_name("remove", "Remove a member; to remove the leader, run move-leader first", run_member_remove);
  with_name("replace", "Remove a member that lost its data directory and add it again in the same role", run_member_replace);
}

}  // namespace conclave::ctl
