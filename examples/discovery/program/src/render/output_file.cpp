#include "output_file.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <cstring>
#include <filesystem>

#include "conclave/posix/read_file.hpp"
#include "conclave/program/atomic_file.hpp"
#include "conclave/program/process.hpp"

namespace conclave::discovery {
namespace {

/// The draft was created with mode 0600, so the kernel has not applied the umask for us.
mode_t new_file_mode() {
  const mode_t mask = umask(0077);  // the only way to read it; a file that another thread creates meanwhile is private
  umask(mask);
  return 0644 & ~mask;
}

Unexpected system_error(const std::string& what) { return fail(Errc::io_error, what + ": " + std::strerror(errno)); }

/// Writes the text to a temporary file beside `target`.
Result<program::AtomicFile> draft_of(const std::string& target, const std::string& text) {
  auto draft = program::AtomicFile::create(target, {.suffix = {}, .durable = false});
  if (!draft) return draft;
  if (const auto written = draft->append(text); !written) return fail(written.error());
  return draft;
}

Result<void> copy_owner_and_mode(const std::string& target, int descriptor) {
  struct stat there{};
  const bool exists = stat(target.c_str(), &there) == 0;
  if (exists && fchown(descriptor, there.st_uid, there.st_gid) != 0) return system_error("cannot keep the owner of " + target);
  if (fchmod(descriptor, exists ? there.st_mode & 07777 : new_file_mode()) != 0)
    return system_error("cannot set the mode of " + target);
  return {};
}

/// Resolves symbolic links, so that the target is replaced and the link stays.
std::string real_path(const std::string& path) {
  std::error_code error;
  const auto real = std::filesystem::canonical(path, error);
  return error ? path : real.string();
}

bool has_text(const std::string& path, const std::string& text) {
  const auto file = posix::read_file(path);
  return file.opened && file.bytes == text;
}

Result<void> run_command(const std::string& command, std::map<std::string, std::string> variables,
                         std::chrono::milliseconds timeout, int output = STDERR_FILENO) {
  const auto ran = program::run(
      {.command = {"/bin/sh", "-c", command}, .variables = std::move(variables), .input = program::null_device, .output = output},
      {.timeout = timeout});
  if (ran && ran->status == 0) return {};
  return fail(Errc::io_error, "'" + command + "' " + (ran ? program::describe_exit(ran->status) : ran.error().context));
}

}  // namespace

Result<Written> write_output_file(const OutputFile& file, const std::string& text) {
  const std::string target = real_path(file.path);
  if (has_text(target, text)) return Written::same;
  auto draft = draft_of(target, text);
  if (!draft) return fail(draft.error());
  if (const auto done = copy_owner_and_mode(target, draft->descriptor()); !done) return fail(done.error());
  if (!file.check.empty())
    if (const auto good = run_command(file.check, {{"FILE", draft->temporary_path().string()}}, file.timeout); !good)
      return fail(good.error().code, file.path + " was not changed because --check failed: " + good.error().context);
  // Flush here and not in commit(): an error after the rename would leave a changed file that is never reloaded.
  if (fsync(draft->descriptor()) != 0) return system_error("cannot flush " + target);
  if (const auto done = draft->commit(); !done) return fail(done.error());
  return Written::changed;
}

Result<void> reload(const OutputFile& file) {
  return file.reload.empty() ? Result<void>() : run_command(file.reload, {{"FILE", real_path(file.path)}}, file.timeout);
}

Result<void> print_difference(const OutputFile& file, const std::string& text) {
  const std::string target = real_path(file.path);
  const auto draft = draft_of((std::filesystem::temp_directory_path() / "conclave-discovery").string(), text);
  if (!draft) return fail(draft.error());
  const std::string old = std::filesystem::exists(target) ? target : "/dev/null";
  // diff exits with 1 if the files differ, and with more on an error.
  return run_command(R"(diff -u --label "$TITLE" --label "$TITLE, new" "$OLD" "$NEW"; [ $? -lt 2 ])",
                     {{"OLD", old}, {"NEW", draft->temporary_path().string()}, {"TITLE", file.path}}, file.timeout,
                     program::inherited);
}

}  // namespace conclave::discovery
