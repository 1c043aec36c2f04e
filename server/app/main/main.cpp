#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <exception>
#include <filesystem>
#include <string>
#include <vector>

#include "conclave/app/conclaved.hpp"
#include "conclave/app/log.hpp"
#include "conclave/app/option_types.hpp"
#include "conclave/app/pipe_copies.hpp"
#include "conclave/app/reserved_ports.hpp"
#include "conclave/posix/queued_output.hpp"

int main(int argc, char** argv) {
  using namespace conclave;
  // The kernel drops a signal for process 1 unless there is a handler. These last until a member starts, and through --check.
  if (::getpid() == 1) {
    for (const int signal : {SIGTERM, SIGINT}) std::signal(signal, [](int number) { ::_exit(128 + number); });
  }
  std::signal(SIGPIPE, SIG_IGN);  // OpenSSL writes to sockets without MSG_NOSIGNAL
  const std::string version = CONCLAVE_VERSION;
  std::vector<std::string> arguments(argv + 1, argv + argc);
  if (std::filesystem::path(argv[0]).filename() == "etcd") arguments.insert(arguments.begin(), "--as-etcd");
  std::vector<std::string> environment;
  for (char** variable = environ; *variable != nullptr; ++variable) environment.emplace_back(*variable);
  app::PipeCopies pipes;
  const auto parse = [&] {
    app::Parsed read = options::parse_options(arguments, version, environment);
    if (read.options) pipes.use_in(*read.options);
    return read;
  };
  app::Parsed parsed = parse();
  if (!parsed.options) {
    std::fputs(parsed.output.c_str(), parsed.exit_code == 0 ? stdout : stderr);
    return parsed.exit_code;
  }
  const bool runs_member = !parsed.options->formats && !parsed.options->check && !parsed.options->doctor;
  if (runs_member) app::queue_log_output(parsed.options->log_format, parsed.options->name);
  app::StreamLog log(stderr, parsed.options->log_level, parsed.options->log_format, parsed.options->name);
  // Whatever --log-level says, no option is passed over in silence.
  app::StreamLog warnings(stderr, LogLevel::warning, parsed.options->log_format, parsed.options->name);
  for (const std::string& warning : parsed.warnings) warnings.warning("configuration", {{"what", warning}});
  try {
    app::ReservedPorts ports;
    if (const auto reserved = ports.fill_in(*parsed.options); !reserved) {
      log.error("cannot start", {{"why", reserved.error().message()}});
      return app::exit_failed;
    }
    if (const int code = app::run(*parsed.options, version, parse, log); code != app::exit_to_restart) return code;
    posix::drain_output();
    std::error_code ignored;
    ::execv(std::filesystem::read_symlink("/proc/self/exe", ignored).c_str(), argv);  // keeps the name of the process
    ::execv("/proc/self/exe", argv);                                                  // the file has been replaced
    log.error("stopped, cannot go on", {{"why", "the program cannot be executed again; start it again"}});
    return app::exit_failed;
  } catch (const std::exception& error) {  // out of memory, or a bug
    log.error("stopped by an exception", {{"what", error.what()}});
    return app::exit_failed;
  }
}
