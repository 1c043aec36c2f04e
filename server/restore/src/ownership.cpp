#include "ownership.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>
#include <vector>

#include "conclave/command_line/output.hpp"

namespace conclave::restore {
namespace {

/// Everything in and including `directory`, each directory after its content. Never follows a link.
std::vector<std::filesystem::path> deepest_first(const std::filesystem::path& directory, std::error_code& code) {
  std::vector<std::filesystem::path> paths{directory};
  for (std::filesystem::recursive_directory_iterator it(directory, code), end; !code && it != end; it.increment(code)) {
    if (it.depth() == 0 && it->path().filename() == "lost+found")
      it.disable_recursion_pending();
    else
      paths.push_back(it->path());
  }
  return {paths.rbegin(), paths.rend()};
}

}  // namespace

Ownership::Account Ownership::account_of(const std::filesystem::path& path) {
  struct ::stat status {};
  return ::stat(path.c_str(), &status) == 0 ? Account{status.st_uid, status.st_gid} : Account{};
}

Ownership::Ownership(const std::filesystem::path& directory, const std::optional<std::filesystem::path>& source) {
  std::error_code code;
  directory_ = std::filesystem::weakly_canonical(std::filesystem::absolute(directory, code), code);
  if (code) directory_ = directory;  // writing there will fail too, with the reason
  if (!directory_.has_filename()) directory_ = directory_.parent_path();
  existing_ = directory_;
  while (existing_.has_relative_path() && !std::filesystem::exists(existing_, code)) existing_ = existing_.parent_path();
  owner_ = account_of(existing_);
  // An empty directory that root has just made or mounted says less about the member's user than the one it lies in.
  if (owner_.user == 0 && existing_ == directory_) owner_ = account_of(existing_.parent_path());
  if (owner_.user == 0 && source) owner_ = account_of(*source);
}

std::optional<std::string> Ownership::hand_over() const {
  const std::string word = command_line::shell_word(directory_.string());
  if (owner_.user == 0 && ::geteuid() == 0)
    return "the files belong to root; if the member runs as another user, as the packaged service does, run: chown -R conclave: " +
           word;
  if (owner_.user == 0 || owner_.user == ::geteuid()) return std::nullopt;

  // From the bottom up, so that the new owner can swap no directory for a link while paths below it are still to be changed.
  std::error_code code;
  auto paths = deepest_first(directory_, code);
  if (directory_ != existing_)
    for (auto parent = directory_.parent_path(); parent != existing_; parent = parent.parent_path()) paths.push_back(parent);
  for (auto path = paths.begin(); !code && path != paths.end(); ++path)
    if (::lchown(path->c_str(), owner_.user, owner_.group) != 0) code.assign(errno, std::generic_category());
  if (!code) return std::nullopt;
  const std::string owner = std::to_string(owner_.user) + ":" + std::to_string(owner_.group);
  return "cannot give the files to " + owner + " (" + code.message() +
         "); if the member runs as that user, run as root: chown -R " + owner + " " + word;
}

}  // namespace conclave::restore
