#include "archive.hpp"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>
#include <sys/wait.h>

#include "conclave/program/process.hpp"
#include "files.hpp"

namespace conclave::setup {
namespace {

constexpr const char* installer_script = "libexec/conclave/installer";

/// The path of a file in the folder that has this program's `bin`; empty if there is no such file.
Path shipped_file(const char* name) {
  std::error_code error;
  const Path file = std::filesystem::read_symlink("/proc/self/exe", error).parent_path().parent_path() / name;
  return !error && std::filesystem::exists(file, error) ? file : Path();
}

Result<Report> run_installer(const char* action, const Arguments& arguments) {
  constexpr std::size_t output_bytes_max = std::size_t{1} << 20U;
  constexpr int refused = 2;
  const auto ran = program::run({.command = {"bash", shipped_file(installer_script).string(), action, arguments.root},
                                 .input = program::null_device,
                                 .group = program::ProcessGroup::same},
                                {.capture_bytes_max = output_bytes_max});
  if (!ran) return fail(ran.error());
  if (ran->status == 0) {
    // A script that was cut short ends before its last lines, which do all the work.
    if (ran->output.empty()) return invalid(shipped_file(installer_script).string() + " is incomplete; unpack the archive again");
    Report lines = absl::StrSplit(ran->errors + ran->output, '\n', absl::SkipEmpty());
    return lines;
  }
  const std::string cause(absl::StripAsciiWhitespace(ran->errors));
  if (WIFEXITED(ran->status) && WEXITSTATUS(ran->status) == refused) return invalid(cause);
  return fail(Errc::io_error, cause.empty() ? "the installer " + program::describe_exit(ran->status) : cause);
}

}  // namespace

// The checksums come first in the archive, so they also identify one that was unpacked only in part.
bool runs_from_archive() {
  const Path checksums = shipped_file("SHA256SUMS");
  if (checksums.empty()) return false;
  return !shipped_file(installer_script).empty() || read_file(checksums).value_or("").contains(installer_script);
}

Result<Report> install_archive(const Arguments& arguments) {
  if (!runs_from_archive())
    return invalid(
        "name the folder of a bundle; to install or upgrade the programs, run bin/conclavectl of an unpacked archive, "
        "or unpack the archive again if this is one");
  if (shipped_file(installer_script).empty())
    return invalid(shipped_file("SHA256SUMS").parent_path().string() + " lacks " + installer_script + "; unpack the archive again");
  return run_installer(arguments.directory.empty() ? "install" : "install-for-bundle", arguments);
}

Result<void> check_archive_unit(const std::string& unit) {
  const std::string shipped = "/opt/conclave/lib/systemd/system/" + unit + ".service";
  if (!is_present("/opt/conclave/.installed/files") || !is_present(shipped)) return {};
  if (is_present("/etc/systemd/system/" + unit + ".service")) return {};
  return invalid("the bundle needs conclave's " + unit + ".service; stop any other unit of that name, copy " + shipped +
                 " to /etc/systemd/system, and run `systemctl daemon-reload`");
}

Result<Report> uninstall(const Arguments& arguments) {
  if (shipped_file(installer_script).empty())
    return invalid("this conclavectl is not from the archive; run /opt/conclave/bin/conclavectl, or remove the packages with apt");
  return run_installer("uninstall", arguments);
}

}  // namespace conclave::setup
