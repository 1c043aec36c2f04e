#include <unistd.h>

#include <csignal>
#include <cstdio>

#include "conclave/command_line/parse.hpp"
#include "conclave/json/parse.hpp"
#include "verbs.hpp"

namespace {

using namespace conclave;
using namespace conclave::kubernetes;

Result<void> run_verb(const std::string& verb, const program::ConnectionFlags& login, const std::string& argument) {
  if (verb == "fleetlock-user") return add_fleetlock_user(login, argument);
  const Json release = parse_json<Json>(argument);
  auto api = ApiClient::open("/var/run/secrets/kubernetes.io/serviceaccount");
  if (!api) return fail(api.error());
  Resources resources(std::move(*api), release);
  if (verb == "update") update(resources, login, release);
  return verb == "prepare" ? prepare(resources, login, release) : verify(resources, login, release);
}

}  // namespace

int main(int argc, char** argv) try {
  // Process 1 of a container ignores a signal without a handler. Every step can be repeated.
  std::signal(SIGTERM, [](int number) { ::_exit(128 + number); });
  CLI::App app("Run the hooks and the rolling updates of conclave's Helm chart. Only the chart starts this program.", program_name);
  app.set_version_flag("--version", std::string(program_name) + " " CONCLAVE_VERSION);
  std::string verb;
  std::string argument;
  app.add_option("VERB", verb, "What to do")->required()->check(CLI::IsMember({"prepare", "verify", "update", "fleetlock-user"}));
  app.add_option("ARGUMENT", argument, "The release as JSON; for fleetlock-user, a password file")->required();
  program::ConnectionFlags login;
  program::add_connection_flags(app, login);
  try {
    command_line::parse(app, argc, argv);
  } catch (const CLI::ParseError& error) {
    return command_line::answer(app, error);
  }
  const auto done = run_verb(verb, login, argument);
  if (!done) std::fprintf(stderr, "%s\n", (done.error().context.empty() ? done.error().message() : done.error().context).c_str());
  return done ? 0 : 1;
} catch (const std::exception& error) {
  std::fprintf(stderr, "%s; are the chart and the image of the same version?\n", error.what());
  return 1;
}
