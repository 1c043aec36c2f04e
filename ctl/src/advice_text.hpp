#pragma once

#include <string>
#include <vector>

#include "conclave/advice/report.hpp"
#include "print.hpp"
#include "session.hpp"

/// Turns a diagnosis into the commands and the lines that `doctor` and `recover` print.
namespace conclave::ctl {

/// The connection file of a setup directory names the CA beside it. Empty: the session uses no such file.
[[nodiscard]] std::string setup_directory_of(const Session& session);
/// "conclavectl" with the session's connection flags, and then `words`.
[[nodiscard]] std::string command_like(const Session& session, const std::string& words);
/// The command for the diagnosis's step; empty: there is none.
[[nodiscard]] std::string next_command(const Session& session, const advice::Report& diagnosis);
/// The JSON fields "choices", "if_lost" and "if_emptied": what the operator may do in place of next_command().
[[nodiscard]] Json alternatives_json(const Session& session, const advice::Report& diagnosis);
/// The same as lines of text.
[[nodiscard]] std::vector<std::string> alternatives_text(const Session& session, const advice::Report& diagnosis);
void print_copies(const advice::Report& diagnosis);

}  // namespace conclave::ctl
