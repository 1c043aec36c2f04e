#include "output_file.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "child.hpp"

namespace conclave::discovery {
namespace {

constexpr mode_t usual_mode = 0644;

Unexpected system_error(const std::string& what) { return fail(Errc::io_error, what + ": " + std::strerror(errno)); }

/// A file beside the one that it is to become; removed unless it did.
class Draft {
 public:
  explicit Draft(const std::string& target) : path_(target + ".XXXXXX"), descriptor_(mkostemp(path_.data(), O_CLOEXEC)) {}
  ~Draft() {
    if (descriptor_ < 0) return;
    close(descriptor_);
    if (!is_kept_) unlink(path_.c_str());
  }
  Draft(const Draft&) = delete;
  Draft& operator=(const Draft&) = delete;

  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] Result<void> write(const std::string& text) const {
    if (descriptor_ < 0) return system_error(path_);
    for (std::size_t at = 0; at < text.size();) {
      const ssize_t done = ::write(descriptor_, text.data() + at, text.size() - at);
      if (done < 0 && errno != EINTR) return system_error(path_);
      at += static_cast<std::size_t>(std::max<ssize_t>(done, 0));
    }
    return {};
  }
  /// Owner and mode of the file that is there, if there is one.
  [[nodiscard]] Result<void> look_like(const std::string& target) const {
    struct stat there {};
    const bool exists = stat(target.c_str(), &there) == 0;
    if (exists && fchown(descriptor_, there.st_uid, there.st_gid) != 0) return system_error(target + " belongs to another user");
    if (fchmod(descriptor_, exists ? there.st_mode & 07777 : usual_mode) != 0) return system_error(path_);
    return {};
  }
  [[nodiscard]] Result<void> become(const std::string& target) {
    if (fsync(descriptor_) != 0 || rename(path_.c_str(), target.c_str()) != 0) return system_error(target);
    is_kept_ = true;
    return {};
  }

 private:
  std::string path_;
  int descriptor_;
  bool is_kept_ = false;
};

/// The file itself, if the path is a link.
std::string real_path(const std::string& path) {
  std::error_code error;
  const auto real = std::filesystem::canonical(path, error);
  return error ? path : real.string();
}

bool has_text(const std::string& path, const std::string& text) {
  std::ifstream file(path, std::ios::binary);
  if (!file) return false;
  std::ostringstream there;
  there << file.rdbuf();
  return there.str() == text;
}

Result<void> run_command(const std::string& command, const std::string& file, std::chrono::milliseconds patience) {
  const std::string trouble = run_to_end({"/bin/sh", "-c", command}, {.environment = {{"FILE", file}}}, patience);
  if (trouble.empty()) return {};
  return fail(Errc::io_error, "'" + command + "': " + trouble);
}

}  // namespace

Result<Written> write_output_file(const OutputFile& file, const std::string& text) {
  const std::string target = real_path(file.path);
  if (has_text(target, text)) return Written::same;
  Draft draft(target);
  if (const auto done = draft.write(text); !done) return fail(done.error());
  if (const auto done = draft.look_like(target); !done) return fail(done.error());
  if (!file.check.empty())
    if (const auto good = run_command(file.check, draft.path(), file.patience); !good)
      return fail(good.error().code, file.path + " stays as it was: " + good.error().context);
  if (const auto done = draft.become(target); !done) return fail(done.error());
  return Written::changed;
}

Result<void> reload(const OutputFile& file) {
  return file.reload.empty() ? Result<void>() : run_command(file.reload, real_path(file.path), file.patience);
}

Result<void> print_difference(const OutputFile& file, const std::string& text) {
  const std::string target = real_path(file.path);
  const Draft draft((std::filesystem::temp_directory_path() / "conclave-discovery").string());
  if (const auto done = draft.write(text); !done) return done;
  const std::string old = std::filesystem::exists(target) ? target : "/dev/null";
  Child::Options options;
  options.environment = {{"OLD", old}, {"NEW", draft.path()}, {"TITLE", file.path}};
  options.output = Child::Output::kept;
  // It ends with 1 if there is a difference, and with more if something is wrong.
  const std::string command = R"(diff -u --label "$TITLE" --label "$TITLE, new" "$OLD" "$NEW"; [ $? -lt 2 ])";
  const std::string trouble = run_to_end({"/bin/sh", "-c", command}, options, file.patience);
  return trouble.empty() ? Result<void>() : fail(Errc::io_error, "diff: " + trouble);
}

}  // namespace conclave::discovery
