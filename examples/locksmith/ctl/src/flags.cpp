#include "flags.hpp"

#include <algorithm>

#include "conclave/command_line/parse.hpp"
#include "old_spelling.hpp"

namespace conclave::locksmith::ctl {

void add_global_flags(CLI::App& app, GlobalFlags& flags) {
  const auto add = [&](const char* names, const char* type, std::string& value, const char* help) {
    CLI::Option* const option = app.add_option(names, value, help)->type_name(type)->take_last()->capture_default_str();
    return option->envname(command_line::variable_name("LOCKSMITHCTL_", option->get_single_name()));
  };
  add("--group", "NAME", flags.group, "Group of machines to operate on");
  add("-o,--output", "FORMAT", flags.output, "Output format: text or json")->check(CLI::IsMember({"text", "json"}));
  app.add_flag_callback("--json", [&flags] { flags.output = "json"; }, "The same as -o json");
  add("--machine", "ID", flags.machine, "ID of this machine (default: read from /etc/machine-id)");
  add("--boot", "ID", flags.boot, "ID of this boot (default: read from /proc/sys/kernel/random/boot_id)");
  add("--environment-file", "FILE", flags.environment_file,
      "Settings of locksmithd, which give the group and the connection unless a flag or variable does");
  app.add_flag("--debug", flags.debug, "Print the group, endpoints and timeout to standard error")->envname("LOCKSMITHCTL_DEBUG");
  program::add_connection_flags(app, flags.connection, {.variable_prefix = "LOCKSMITHCTL_"});
  // The name of locksmith 0.6 wins.
  command_line::set_variables(app.get_option("--endpoints"),
                              {"LOCKSMITHCTL_ENDPOINT", "LOCKSMITHCTL_ENDPOINTS", "CONCLAVE_ENDPOINTS"});
  const auto reject = [](const std::string&) {
    throw CLI::ValidationError("-etcd-username and -etcd-password are not supported: use -user and -password-file, or a client "
                               "certificate (-cert, -key)");
  };
  for (const char* const name : {"--etcd-username", "--etcd-password"})
    app.add_option_function<std::string>(name, reject)->group("");
}

std::vector<std::string> modern_words_of(int argc, const char* const* argv) {
  const std::vector<std::string> words(argv + std::min(argc, 1), argv + argc);
  return modern_words(words,
                      {"endpoint", "endpoints",    "group",         "cacert",         "etcd-cafile", "cert",    "etcd-certfile",
                       "key",      "etcd-keyfile", "etcd-username", "etcd-password",  "server-name", "timeout", "output",
                       "machine",  "boot",         "debug",         "version",        "help",        "reason",  "wait",
                       "force",    "priority",     "count",         "reboot-command", "check",     "connection",
                       "user",     "password-file", "ca-file", "cert-file", "key-file", "zone", "all", "environment-file",
                       "arg",      "service",      "now",           "run"},
                      {"arg", "service", "reason"});
}

}  // namespace conclave::locksmith::ctl
