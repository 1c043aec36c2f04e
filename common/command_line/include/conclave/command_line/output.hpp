#pragma once

#include <string>
#include <string_view>

/// Standard output with checked writes: a full disk must not look like success.
namespace conclave::command_line {

/// As fwrite() to standard output.
void write_output(std::string_view bytes);
/// Flushes standard output. Returns false if any write has failed, now or before; a command that streams output should stop then.
[[nodiscard]] bool flush_output();
/// Call it at the end of main(), which must ignore SIGPIPE. Returns `code`, or 1 with a message if a write has failed. If the
/// reader has closed the pipe, it ends the process by SIGPIPE, as other programs do.
[[nodiscard]] int finish_output(const std::string& program, int code);

/// `text` as one word of a printed command: in quotes, if a POSIX shell would otherwise change it.
[[nodiscard]] std::string shell_word(std::string_view text);

}  // namespace conclave::command_line
