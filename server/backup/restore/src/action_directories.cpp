#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <random>
#include <system_error>
#include <utility>
#include <vector>

#include "actions.hpp"
#include "conclave/backup/times.hpp"
#include "conclave/base/member_list.hpp"
#include "conclave/command_line/output.hpp"
#include "conclave/restore/new_cluster.hpp"

namespace conclave::restore {
namespace {

ClusterId draw_cluster_id() {
  std::random_device device;
  return ClusterId(std::uniform_int_distribution<std::uint64_t>(1)(device));
}

/// Chooses the owner of a new data directory. A restore usually runs as root, but the member runs as a user of its own.
class Ownership {
 public:
  /// Call it before anything is created. The owner is that of the nearest existing directory at or above `directory`. Where that is
  /// root, it is the owner of `source`, the data directory of a surviving member, if there is one.
  Ownership(const std::filesystem::path& directory, const std::optional<std::filesystem::path>& source);

  /// Gives the directory, its content and the parents that were created to the owner. If that fails, or if root is left as the
  /// owner, returns advice with the chown command.
  [[nodiscard]] std::optional<std::string> hand_over() const;

 private:
  struct Account {
    ::uid_t user = 0;
    ::gid_t group = 0;
  };
  [[nodiscard]] static Account account_of(const std::filesystem::path& path);

  std::filesystem::path directory_;  // absolute, without links
  std::filesystem::path existing_;   // the nearest one that existed: `directory_` or above
  Account owner_;
};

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

Ownership::Account Ownership::account_of(const std::filesystem::path& path) {
  struct ::stat status{};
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
    return "the files belong to root; give them to the user that the member runs as (etcd in a unit of etcd). "
           "For the packaged service, run: chown -R conclave: " +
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
  return "cannot change the owner of the files to " + owner + " (" + code.message() +
         "); if the member runs as that user, run as root: chown -R " + owner + " " + word;
}

struct Destination {
  std::string name;
  std::filesystem::path directory;
};

/// A survivor that is restored with --data-dir keeps its name, so that its configuration still fits.
std::string own_name(const Flags& flags, const Source& source) {
  if (!flags.name.empty()) return flags.name;
  return source.survivor && !flags.data_dir.empty() ? source.survivor->name : "default";
}

Result<std::vector<Destination>> destinations_of(const Flags& flags, const Source& source,
                                                 const std::vector<engine::InitialMember>& founders) {
  std::vector<Destination> destinations;
  for (const engine::InitialMember& founder : founders) {
    if (!flags.data_dir.empty()) {
      if (founders.size() == 1 || founder.name == own_name(flags, source)) destinations.push_back({founder.name, flags.data_dir});
    } else if (flags.only.empty() || std::ranges::count(flags.only, founder.name) > 0) {
      if (founder.name == "." || founder.name == "..")
        return fail(Errc::invalid_argument,
                    "the member name '" + founder.name + "' is not a valid directory name under --to; use --data-dir");
      destinations.push_back({founder.name, std::filesystem::path(flags.to) / founder.name});
    }
  }
  if (destinations.empty()) return fail(Errc::invalid_argument, "--data-dir needs --name to select one of the members");
  return destinations;
}

bool lies_within(const std::filesystem::path& inner, const std::filesystem::path& outer) {
  std::error_code code;
  auto path = std::filesystem::weakly_canonical(std::filesystem::absolute(inner, code), code);
  for (; path.has_relative_path(); path = path.parent_path())
    if (std::filesystem::equivalent(path, outer, code)) return true;
  return false;
}

/// Finds the likely mistakes before the first directory is written, so that they leave no half of a cluster behind.
Result<void> check_destination(const Flags& flags, const Source& source, const std::filesystem::path& directory) {
  if ((source.survivor || source.state.is_imported()) && lies_within(directory, flags.from))
    return fail(Errc::invalid_argument, "cannot write to " + directory.string() + ": the source " + flags.from +
                                            " must not be modified; choose another directory, or move the source aside first");
  std::error_code ignored;
  if (!std::filesystem::exists(directory / "IDENTITY", ignored)) return {};
  return fail(Errc::already_exists,
              directory.string() + " is already a data directory; move it aside or choose another directory" +
                  (flags.data_dir.empty() ? ". To finish an interrupted restore, name the other members with --only" : ""));
}

Result<std::vector<ListedMember>> founders_of(const Flags& flags, const Source& source) {
  return parse_member_list(flags.members.empty() ? own_name(flags, source) + "=127.0.0.1:7401" : flags.members);
}

std::string start_command(const Flags& flags, const NewCluster& cluster, const Destination& destination) {
  if (flags.starts_with_config) return "conclaved --config " + command_line::shell_word(flags.config);
  return "conclaved --name " + destination.name + " --data-dir " + command_line::shell_word(destination.directory.string()) +
         " --cluster-token " + cluster.token +
         (flags.members.empty() ? "" : " --members " + command_line::shell_word(flags.members));
}

}  // namespace

Result<NewCluster> cluster_for(const Flags& flags, const Source& source) {
  const auto founders = founders_of(flags, source);
  if (!founders) return fail(founders.error());
  const std::string token = !flags.token.empty() ? flags.token : source.survivor ? source.survivor->token : "conclave";
  return plan_cluster(token, *founders, source.state, flags.margin, source.later);
}

int write_directories(const Flags& flags, const Source& source, LogSink& log) {
  const auto founders = founders_of(flags, source);
  if (!founders) return report_error(founders.error());
  const auto destinations = destinations_of(flags, source, *founders);
  if (!destinations) return report_error(destinations.error());
  std::vector<Ownership> owners;
  for (const Destination& destination : *destinations) {
    if (const auto good = check_destination(flags, source, destination.directory); !good) return report_error(good.error());
    owners.emplace_back(destination.directory, source.survivor ? std::optional<std::filesystem::path>(flags.from) : std::nullopt);
  }
  auto cluster = cluster_for(flags, source);
  if (!cluster) return report_error(cluster.error());
  // A single founder need not agree with anybody. With a derived id, the members of an earlier attempt could pass for its own.
  if (founders->size() == 1)
    cluster->id = draw_cluster_id();
  else
    cluster->first_term = first_term_at(backup::time_now().time_since_epoch().count());
  if (source.state.settings && source.state.settings->members != cluster->membership.settings.members)
    print_note(
        "the settings members, spare-members and replica-members are not restored, because the new cluster has other voters");
  for (std::size_t i = 0; i < destinations->size(); ++i) {
    const Destination& destination = (*destinations)[i];
    if (auto written = write_member(*cluster, destination.name, destination.directory, log); !written)
      return report_error(written.error());
    if (i == 0)
      command_line::write_output("The new cluster " + to_string(cluster->id) + " begins at revision " +
                                 to_string(cluster->membership.timeline.branch.first_revision) +
                                 " or higher. Start its members with:\n");
    command_line::write_output(start_command(flags, *cluster, destination) + "\n");
    if (const auto advice = owners[i].hand_over()) print_note(*advice);
  }
  if (destinations->size() < founders->size())
    print_note("restore the other members from the same state: each run must print the same new cluster id, " +
               to_string(cluster->id));
  return 0;
}

}  // namespace conclave::restore
