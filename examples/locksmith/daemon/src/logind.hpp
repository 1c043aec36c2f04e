#pragma once

#include <map>
#include <stop_token>
#include <string>
#include <vector>

#include "conclave/base/result.hpp"
#include "conclave/base/time.hpp"
#include "conclave/locksmith_core/clearance.hpp"

/// systemd-logind, over D-Bus. Each call ends at its deadline or when `stop` is requested, whatever the bus and logind do.
namespace conclave::locksmith::daemon {

/// What came of asking for a reboot.
struct RebootAnswer {
  enum class Kind {
    accepted,  ///< the machine goes down, presently
    refused,   ///< it certainly does not
    unknown,   ///< no answer: perhaps it does
  };
  Kind kind = Kind::accepted;
  std::string detail;  ///< why not, for people
};
/// Asks for a reboot, unless something blocks shutdowns at the moment (`systemd-inhibit --what=shutdown --mode=block`): then it is
/// refused with who and why, as logind itself would let root through.
[[nodiscard]] RebootAnswer reboot_by_logind(milliseconds patience, const std::stop_token& stop);
/// Whether a shutdown or reboot is under way, whoever asked for it; an inhibitor may hold it up for long. False if logind cannot be
/// asked.
[[nodiscard]] bool is_shutting_down(milliseconds patience, const std::stop_token& stop);
/// Whether a shutdown is set for a later time, as by `shutdown -r +10`. False if logind cannot be asked.
[[nodiscard]] bool is_shutdown_scheduled(milliseconds timeout, const std::stop_token& stop);
/// Who blocks shutdowns, and why; empty if nobody does. Errors: io_error if there is no logind to ask; timeout.
[[nodiscard]] Result<std::string> shutdown_inhibitor(milliseconds timeout, const std::stop_token& stop);
/// What logind has against a reboot. `needs_logind`: the reboot itself is requested from it, so it must be there.
[[nodiscard]] MachineChecks check_logind(bool needs_logind, milliseconds timeout, const std::stop_token& stop);
/// Asks a command for a reboot, or logind if it is empty. A command refuses by its exit code; one that has to be stopped may have
/// asked already. Whoever refuses while a shutdown is under way has accepted.
[[nodiscard]] RebootAnswer ask_to_reboot(const std::string& command, const std::map<std::string, std::string>& variables,
                                         milliseconds patience, const std::stop_token& stop);

/// Somebody who is logged in.
struct Login {
  std::string user;
  std::string terminal;  ///< such as "pts/3"; empty on a screen of their own
};
/// Sessions of people; not those of greeters and of services.
[[nodiscard]] Result<std::vector<Login>> logins_by_logind(milliseconds patience, const std::stop_token& stop);

}  // namespace conclave::locksmith::daemon
