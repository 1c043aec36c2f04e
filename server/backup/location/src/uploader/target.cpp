#include "target.hpp"

#include <chrono>
#include <utility>

#include "conclave/backup/key.hpp"

namespace conclave::uploader {

Result<Target> open_target(const Plan& plan, const std::atomic<bool>* over) {
  Target target;
  auto opened = location::open_location(plan.to, plan.endpoint, over);
  if (!opened) return fail(opened.error());
  target.store = std::move(*opened);
  if (plan.key_file.empty()) return target;
  auto key = backup::read_key_file(plan.key_file);
  if (!key) return fail(key.error());
  target.key = std::move(*key);
  return target;
}

Plan plan_with(const raft::ClusterSettings& settings, Plan own) {
  if (!settings.backup_to.empty()) own.to = settings.backup_to == "off" ? "" : settings.backup_to;
  if (!settings.backup_endpoint.empty()) own.endpoint = settings.backup_endpoint;
  if (!settings.backup_key_file.empty()) own.key_file = settings.backup_key_file;
  if (settings.backup_copy_every_millis != 0) own.copy_every = milliseconds(settings.backup_copy_every_millis);
  if (settings.backup_keep_millis != 0) own.keep = milliseconds(settings.backup_keep_millis);
  return own;
}

Result<void> check(const Plan& plan) {
  const auto target = open_target(plan, nullptr);
  if (!target) return fail(target.error());
  return {};
}

std::int64_t wall_clock() { return std::chrono::floor<milliseconds>(std::chrono::system_clock::now().time_since_epoch()).count(); }

void FailureLog::note(const std::string& location, const Error& why) {
  const bool refused = why.code == Errc::wrong_cluster;
  if ((failing_ && refused == refused_) || why.code == Errc::shutting_down) return;
  failing_ = true;
  refused_ = refused;
  log_.warning(fails_, {{"to", location}, {"why", why.message()}});
}

void FailureLog::recovered(const std::string& location) {
  if (failing_) log_.info(goes_on_, {{"to", location}});
  failing_ = false;
}

}  // namespace conclave::uploader
