#include "scratch_copy.hpp"

#include <array>
#include <cerrno>
#include <cstdlib>
#include <string>
#include <system_error>

namespace conclave::storage {
namespace {

struct ScratchPart {
  const char* name;
  bool linked;
};
constexpr std::array<ScratchPart, 5> scratch_parts = {
    {{"db", false}, {"log", true}, {"db/history", true}, {"db/runs", true}, {"db/values", true}}};

Result<std::filesystem::path> make_private_directory(std::filesystem::path parent) {
  const char* const chosen = std::getenv("TMPDIR");
  if (parent.empty()) parent = chosen != nullptr && *chosen != '\0' ? chosen : "/tmp";
  std::error_code ignored;
  std::string pattern = std::filesystem::absolute(parent / "conclave-read-XXXXXX", ignored).string();
  if (::mkdtemp(pattern.data()) != nullptr) return std::filesystem::path(pattern);
  return fail(Errc::io_error, "cannot create a temporary directory in " + parent.string() + ": " +
                                  std::generic_category().message(errno) + "; set TMPDIR to a writable directory");
}

/// The copy is writable even if the original is not.
Result<void> copy_for_writing(const std::filesystem::path& from, const std::filesystem::path& to) {
  std::error_code code;
  std::filesystem::copy_file(from, to, code);
  if (!code) std::filesystem::permissions(to, std::filesystem::perms::owner_read | std::filesystem::perms::owner_write, code);
  if (!code) return {};
  return fail(Errc::io_error, "cannot copy " + from.string() + " to " + to.parent_path().string() + ": " + code.message());
}

Result<void> mirror_files(const std::filesystem::path& from, const std::filesystem::path& to, bool linked) {
  if (auto made = make_directory(to); !made.has_value()) return made;
  std::error_code code;
  for (std::filesystem::directory_iterator it(from, code), end; !code && it != end; it.increment(code)) {
    std::error_code failure;
    if (it->is_directory(failure)) continue;
    const auto target = to / it->path().filename();
    if (!linked) {
      if (auto copied = copy_for_writing(it->path(), target); !copied.has_value()) return copied;
      continue;
    }
    std::filesystem::create_symlink(it->path(), target, failure);
    if (failure) return fail(Errc::io_error, "cannot create the link " + target.string() + ": " + failure.message());
  }
  if (code) return fail(Errc::io_error, "cannot list " + from.string() + ": " + code.message());
  return {};
}

}  // namespace

Result<ScratchCopy> ScratchCopy::of(const std::filesystem::path& original, const std::filesystem::path& parent) {
  std::error_code code;
  ScratchCopy copy(std::filesystem::absolute(original, code));
  if (code) return fail(Errc::io_error, "cannot resolve " + original.string() + ": " + code.message());
  if (auto locked = copy.lock_original(); !locked.has_value()) return fail(locked.error());
  if (auto filled = copy.fill(parent); !filled.has_value()) return fail(filled.error());
  return copy;
}

ScratchCopy::~ScratchCopy() {
  std::error_code ignored;
  if (!path_.empty()) std::filesystem::remove_all(path_, ignored);
}

/// A member creates LOCK before anything else, so no member runs in a directory that has none.
Result<void> ScratchCopy::lock_original() {
  const auto there = is_there(original_ / "LOCK");
  if (!there.has_value()) return fail(there.error());
  if (!*there) return {};
  auto file = File::open(original_ / "LOCK", File::Mode::read);
  if (!file.has_value()) return fail(file.error());
  const auto locked = file->try_lock_shared();
  if (!locked.has_value()) return fail(locked.error());
  if (!*locked)
    return fail(Errc::already_exists,
                "the data directory " + original_.string() + " is in use by another process; stop the member first");
  lock_ = std::move(*file);
  return {};
}

Result<void> ScratchCopy::fill(const std::filesystem::path& parent) {
  auto made = make_private_directory(parent);
  if (!made.has_value()) return fail(made.error());
  path_ = std::move(*made);
  for (const auto& [name, linked] : scratch_parts) {
    const auto there = is_there(original_ / name);
    if (!there.has_value()) return fail(there.error());
    if (!*there) continue;
    if (auto done = mirror_files(original_ / name, path_ / name, linked); !done.has_value()) return done;
  }
  for (const char* name : {"MARK", "TIMES"}) {
    const auto there = is_there(original_ / name);
    if (!there.has_value()) return fail(there.error());
    if (!*there) continue;
    if (auto done = copy_for_writing(original_ / name, path_ / name); !done.has_value()) return done;
  }
  return {};
}

Error ScratchCopy::in_terms_of_original(Error error) const {
  const std::string& from = path_.native();
  std::string to = original_.native();
  while (to.size() > 1 && to.ends_with('/')) to.pop_back();
  for (std::size_t at = error.context.find(from); at != std::string::npos; at = error.context.find(from, at + to.size()))
    error.context.replace(at, from.size(), to);
  return error;
}

}  // namespace conclave::storage
