#include "target.hpp"

#include <chrono>
#include <utility>

#include "conclave/backup/key_file.hpp"

namespace conclave::shipper {

Result<Target> open_target(const Plan& plan, const std::atomic<bool>* over) {
  Target target;
  auto opened = archive::open_archive(plan.to, plan.endpoint, over);
  if (!opened) return fail(opened.error());
  target.archive = std::move(*opened);
  if (plan.key_file.empty()) return target;
  auto key = backup::read_key_file(plan.key_file);
  if (!key) return fail(key.error());
  target.key = std::move(*key);
  return target;
}

Result<void> check(const Plan& plan) {
  const auto target = open_target(plan, nullptr);
  if (!target) return fail(target.error());
  return {};
}

std::int64_t wall_clock() { return std::chrono::floor<milliseconds>(std::chrono::system_clock::now().time_since_epoch()).count(); }

void Trouble::note(const std::string& place, const Error& why) {
  const bool refused = why.code == Errc::wrong_cluster;
  if ((failing_ && refused == refused_) || why.code == Errc::shutting_down) return;
  failing_ = true;
  refused_ = refused;
  log_.warning(fails_, {{"to", place}, {"why", why.message()}});
}

void Trouble::over(const std::string& place) {
  if (failing_) log_.info(goes_on_, {{"to", place}});
  failing_ = false;
}

}  // namespace conclave::shipper
