#include "conclave/restore/recovery.hpp"
#include <utility>
#include "conclave/backup/times.hpp"
#include "conclave/evidence/newest_copy.hpp"
#include "conclave/location/succession.hpp"
#include "conclave/restore/stored_copies.hpp"
#include "conclave/storage/replacement.hpp"
#include "data_directory.hpp"
#include "new_timeline.hpp"
#include "survey.hpp"

namespace conclave::lifecycle {

action::Recover::Outcome recover(const Options& options, const action::Recover& request, std::optional<restore::Survivor> own,
                                 LogSink& log) {
  const StateCopy& source = request.source;
  const uploader::Plan plan = backup_of(options, request.view.membership);
  const auto key = key_of(plan);
  if (source.kind != StateCopy::Kind::member) own.reset();  // its memory is needed
  auto state = own ? std::move(own->state) : key ? read_copy(options, plan, source, key->get(), log) : fail(key.error());
  if (!state) return "cannot read " + name_of(source) + ": " + state.error().context;
  if (evidence::lacks_writes_of(restore::with_position_of(*state, source), source)) return name_of(source) + " has changed";
  evidence::Succession succession = request.succession;
  succession.backup_place = plan.to;
  const auto cluster = restore::plan_recovery(std::move(*state), succession, backup::time_now().time_since_epoch().count());
  if (!cluster) return fail(cluster.error());
  for (const StateCopy& later : plan.to.empty() ? std::vector<StateCopy>() : request.revoked) {
    if (const auto revoked = location::revoke_succession(plan.to, plan.endpoint, later.history); !revoked)
      log.warning("backup", {{"warning", "it still names " + later.place + " as the successor: " + revoked.error().context}});
  }
  const auto fill = [&](const std::filesystem::path& directory) {
    return restore::write_member(*cluster, succession.self.name, directory, log);
  };
  const std::vector<StateCopy>& old = request.view.report.copies;
  if (auto written =
          old.empty() ? fill(options.data_dir) : storage::replace_data(options.data_dir, config_of(options).recovery_id, fill);
      !written)
    return fail(written.error());
  if (!old.empty()) summarize_set_aside(options, old.front());
  return std::string();
}

}  // namespace conclave::lifecycle
