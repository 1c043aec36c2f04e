#pragma once

#include <string>
#include <string_view>

/// Standard output, where it is an error if something cannot be written: a full disk must not look like success.
namespace conclave::command_line {

/// As fwrite() to standard output.
void write_output(std::string_view bytes);
/// Writes out what was printed so far, by whatever function. False if something could not be written, now or before: who goes on
/// printing ends then.
[[nodiscard]] bool flush_output();
/// For the end of main(), which must ignore SIGPIPE: gives `code`, or 1 with a line on standard error if something could not be
/// written. Does not come back when the reader of the output has gone: that ends this program as it does others, by SIGPIPE.
[[nodiscard]] int finish_output(const std::string& program, int code);

/// `text` as one word of a printed command: in quotes, if a POSIX shell would otherwise change it.
[[nodiscard]] std::string shell_word(std::string_view text);

}  // namespace conclave::command_line
