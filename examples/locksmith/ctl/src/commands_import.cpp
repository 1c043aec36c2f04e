#include <memory>

#include "commands.hpp"
#include "conclave/locksmith/adoption.hpp"
#include "conclave/command_line/text.hpp"
#include "old_spelling.hpp"

namespace conclave::locksmith::ctl {
namespace {

int run_import(Session& session, const std::string& path) {
  const auto text = read_json(path, old_semaphore_bytes_max);
  if (!text) return report_error(text.error());
  const auto old = old_semaphore_of(*text);
  if (!old) return report_error({old.error().code, name_of_input(path) + ": " + old.error().context});
  const auto adopted = adopt(session.client(), session.group_name(), {old->max, old->holders, session.by()}, session.wait());
  if (!adopted && adopted.error().code == Errc::already_exists) return refuse(adopted.error().context);
  if (!adopted) return report_error(adopted.error());
  Group group = session.group();
  return show_changed(session, group,
                      "group " + group.name() + " now has " + terminal::count_text(old->max, "slot") + " and " +
                          terminal::count_text(old->holders.size(), "holder") + "\n");
}

}  // namespace

void add_import(CLI::App& app, Verb& run) {
  auto path = std::make_shared<std::string>();
  CLI::App* import = app.add_subcommand("import", "Import the semaphore of locksmith 0.6 or airlock");
  import->group("Groups")->footer(
      "Examples:\n  etcdctl get coreos.com/updateengine/rebootlock/semaphore | locksmithctl import");
  import->add_option("FILE", *path, "JSON value of the semaphore's etcd key (default: standard input)");
  import->callback([path, &run] { run = [path](Session& session) { return run_import(session, *path); }; });
}

}  // namespace conclave::locksmith::ctl
