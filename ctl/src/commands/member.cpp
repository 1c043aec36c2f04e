#include <algorithm>
#include <cstdio>
#include <memory>

#include "commands.hpp"
#include "print.hpp"

namespace conclave::ctl {
namespace {

std::string kind_of(const Member& member) { return member.voter ? "voter" : member.standby ? "spare" : "learner"; }

int run_member_list(Session& session) {
  const auto answer = session.client().members(session.call());
  if (!answer) return report(answer.error());
  Json list = Json::array();
  std::vector<std::vector<std::string>> rows = {{"MEMBER", "NAME", "PEER ADDRESS", "CLIENT ADDRESS", "KIND"}};
  for (const Member& member : answer->members) {
    list.push_back({{"ID", member.id.value()},
                    {"name", member.name},
                    {"peerURLs", {member.peer_address}},
                    {"clientURLs", {member.client_address}},
                    {"isLearner", !member.voter},
                    {"standby", member.standby}});
    rows.push_back({to_string(member.id), member.name, member.peer_address, member.client_address, kind_of(member)});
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

const char* when_caught_up(bool standby) {
  return standby ? "it becomes a spare once it has caught up with the leader"
                 : "it becomes a voter once it has caught up with the leader";
}

int run_member_add(Session& session, const std::string& member, bool standby) {
  const auto equals = member.find('=');
  if (equals == std::string::npos) return usage_error("'" + member + "' is not NAME=HOST:PORT");
  const std::string name = member.substr(0, equals);
  const auto added = add_to_cluster(session, {name, member.substr(equals + 1), standby});
  return report_done(session, added, name + " was added; start it with --join; " + when_caught_up(standby));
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
  const auto added = add_to_cluster(session, {name, found->peer_address, found->standby});
  if (!added)
    std::fprintf(stderr, "conclavectl: the member was removed but not added again; run: conclavectl member add %s=%s%s\n",
                 name.c_str(), found->peer_address.c_str(), found->standby ? " --standby" : "");
  return report_done(session, added,
                     name + " was replaced; start it with an empty data directory; " + when_caught_up(found->standby));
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
  add->add_flag("--standby", *standby, "Keep the member as a spare (a standby learner) until it replaces a failed voter");
  add->callback(
      [added, standby, &run] { run = [added, standby](Session& session) { return run_member_add(session, *added, *standby); }; });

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
  with_name("replace", "Remove a member that lost its data directory and add it again", run_member_replace);
}

}  // namespace conclave::ctl
