#include "session.hpp"

#include <absl/strings/numbers.h>

#include "conclave/command_line/parse.hpp"
#include "conclave/program/connection_events.hpp"
#include "conclave/recipes_core/names.hpp"

namespace conclave::scheduler {

CLI::Option* add_span(CLI::App& command, const std::string& flag, milliseconds& value, const std::string& help, milliseconds unit) {
  const auto capped = [unit](std::string text) {
    const auto span = command_line::parse_duration_in(text, unit);
    double number = 0;
    const bool is_over_a_year = span ? *span > std::chrono::days(365) : absl::SimpleAtod(text, &number) && number > 0;
    return is_over_a_year ? std::string("365d") : text;
  };
  return command_line::add_duration(command, flag, value, help, unit)->transform(capped);
}

Result<Session> Session::open(const GlobalFlags& flags, const std::string& name, Kind kind) {
  if (const auto good = recipes::core::check_name(flags.scheduler); !good)
    return fail(good.error().code, "--name: " + good.error().context);
  auto options = program::client_options(flags.connection, name);
  if (!options) return fail(options.error());
  if (kind == Kind::daemon)
    options->on_news = [](const ConnectionEvent& event) {
      program::print_error("conclave-scheduler", program::connection_event_text(event));
    };
  auto client = Client::open(std::move(*options));
  if (!client) return fail(client.error());
  return Session(std::move(*client), Keys(flags.scheduler), flags.connection.timeout);
}

int report(const Error& error) {
  program::report("conclave-scheduler", error);
  switch (error.code) {
    case Errc::invalid_argument:
    case Errc::malformed:
    case Errc::too_large: return exit_usage;
    case Errc::key_not_found:
    case Errc::already_exists: return exit_condition;
    default: return exit_error;
  }
}

}  // namespace conclave::scheduler
