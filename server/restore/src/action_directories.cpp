#include <algorithm>
#include <filesystem>
#include <utility>
#include <vector>

#include "actions.hpp"
#include "conclave/base/member_list.hpp"
#include "conclave/command_line/output.hpp"
#include "conclave/restore/new_cluster.hpp"
#include "ownership.hpp"

namespace conclave::restore {
namespace {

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
                                                 const std::vector<engine::Founder>& founders) {
  std::vector<Destination> destinations;
  for (const engine::Founder& founder : founders) {
    if (!flags.data_dir.empty()) {
      if (founders.size() == 1 || founder.name == own_name(flags, source)) destinations.push_back({founder.name, flags.data_dir});
    } else if (flags.only.empty() || std::ranges::count(flags.only, founder.name) > 0) {
      if (founder.name == "." || founder.name == "..")
        return fail(Errc::invalid_argument, "the member '" + founder.name + "' cannot name a directory under --to; use --data-dir");
      destinations.push_back({founder.name, std::filesystem::path(flags.to) / founder.name});
    }
  }
  if (destinations.empty()) return fail(Errc::invalid_argument, "--data-dir needs --name, to say which of the members this is");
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
  if (source.survivor && lies_within(directory, flags.from))
    return fail(Errc::invalid_argument, "cannot write to " + directory.string() + ": the source " + flags.from +
                                            " is never changed; choose another directory, or move the source aside first");
  std::error_code ignored;
  if (!std::filesystem::exists(directory / "IDENTITY", ignored)) return {};
  return fail(Errc::already_exists, directory.string() + " is a data directory already; move it aside or choose another place");
}

std::string start_command(const Flags& flags, const NewCluster& cluster, const Destination& destination) {
  return "conclaved --name " + destination.name + " --data-dir " + command_line::shell_word(destination.directory.string()) +
         " --cluster-token " + cluster.token +
         (flags.members.empty() ? "" : " --members " + command_line::shell_word(flags.members));
}

}  // namespace

int write_directories(const Flags& flags, const Source& source, LogSink& log) {
  const auto founders = parse_member_list(flags.members.empty() ? own_name(flags, source) + "=127.0.0.1:7401" : flags.members);
  if (!founders) return complain(founders.error());
  const auto destinations = destinations_of(flags, source, *founders);
  if (!destinations) return complain(destinations.error());
  std::vector<Ownership> owners;
  for (const Destination& destination : *destinations) {
    if (const auto good = check_destination(flags, source, destination.directory); !good) return complain(good.error());
    owners.emplace_back(destination.directory, source.survivor ? std::optional<std::filesystem::path>(flags.from) : std::nullopt);
  }
  const std::string token = !flags.token.empty() ? flags.token : source.survivor ? source.survivor->token : "conclave";
  const auto cluster = plan_cluster(token, *founders, source.state, flags.margin);
  if (!cluster) return complain(cluster.error());
  command_line::write_output("The new cluster " + to_string(cluster->id) + " begins at revision " +
                             to_string(cluster->state.meta.revision) + ". Start its members with:\n");
  for (std::size_t i = 0; i < destinations->size(); ++i) {
    const Destination& destination = (*destinations)[i];
    if (auto written = write_member(*cluster, destination.name, destination.directory, log); !written)
      return complain(written.error());
    command_line::write_output(start_command(flags, *cluster, destination) + "\n");
    if (const auto advice = owners[i].hand_over()) tell(*advice);
  }
  if (destinations->size() < founders->size())
    tell("restore the other members from the same state: their runs must print the same new cluster, " + to_string(cluster->id));
  return 0;
}

}  // namespace conclave::restore
