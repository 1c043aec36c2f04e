#pragma once

#include <cstdint>
#include <functional>
#include <string>

/// The log output of a daemon. A write to a frozen file system or a full pipe can block for any time, and a thread that renews
/// leases or sends heartbeats must not wait for that.
namespace conclave::posix {

/// Makes the line, with its newline, that takes the place of so many dropped lines.
using DropNotice = std::function<std::string(std::uint64_t lines)>;

/// From now on, what is written to `stderr` goes through a queue of 4 MiB, which a thread of its own writes out. Lines that find
/// the queue full are dropped and counted. The queue is drained at exit() and abort(). Call it once, before other threads use
/// `stderr`. A FILE* that was saved before, std::cerr, and child processes still write directly.
void queue_standard_error(DropNotice notice);
/// The same, with a notice that begins with "PROGRAM: ".
void queue_standard_error_of(const std::string& program);
/// Sends `stdout` through the same queue. Requires queue_standard_error().
void queue_standard_output();

/// Waits until the queue is empty, but for two seconds at most. For use before _exit() and exec(); safe in a signal handler.
void drain_output();

}  // namespace conclave::posix
