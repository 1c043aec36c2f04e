#include "damage.hpp"

#include <thread>

#include "bootstrap.hpp"
#include "conclave/lifecycle_core/damage_plan.hpp"
#include "conclave/storage/damage.hpp"
#include "conclave/storage/storage.hpp"
#include "settings.hpp"
#include "waiting_ports.hpp"

namespace conclave::app {
namespace {

/// Election timeouts for which it waits without a good copy in sight: after a power cut the others are starting too.
constexpr int damage_patience = 10;

Result<lifecycle::rejoin::Step> await_damage_verdict(const Options& options, ClusterId cluster, const std::string& damage,
                                                     MetricsPort* metrics_port, Doctor& doctor, LogSink& log) {
  const Incarnation stranger(1);
  const PeerReport report{.empty = true, .obstacle = "its data is damaged; run `conclavectl doctor`"};
  const auto ports = WaitingPorts::open({.options = options, .incarnation = stranger, .report = report}, metrics_port, doctor, log);
  if (!ports) return fail(ports.error());
  std::vector<peering::PeerAnswer> answers;
  for (int hopeless = 0; hopeless < 2 * damage_patience;) {
    const auto peers = lifecycle::peers_to_ask({options.name, {}, {}, {}}, known_members(options), answers);
    auto probed = transport::probe_peers(inquiry_settings(options, stranger), other_members(options, peers), probe_timeout);
    if (!probed) return fail(probed.error());
    answers = std::move(*probed);
    lifecycle::rejoin::Step step =
        lifecycle::judge_damage({options.name, cluster, storage::ScrubRecord::read(options.data_dir).rejoins.size(),
                                 storage::has_room_for_second_copy(options.data_dir)},
                                answers);
    if (const auto* wait = std::get_if<lifecycle::rejoin::Wait>(&step)) {
      hopeless = 0;
      (*ports)->announce(report, "its data is damaged (" + damage + "); " + wait->reason);
    } else if (std::holds_alternative<lifecycle::rejoin::Exit>(step)) {
      ++hopeless;
      (*ports)->update(report, "its data is damaged (" + damage + "), and no sound majority responds");
    } else {
      return step;
    }
    std::this_thread::sleep_for(options.election_timeout / 2);
  }
  return fail(Errc::no_leader, "no majority of the other voters responds with sound data; the files are kept");
}

}  // namespace

bool give_up_if_damaged(Options options, const Error& why, MetricsPort* metrics_port, Doctor& doctor, LogSink& log) {
  if (why.code != Errc::corruption || options.mode != StartMode::members || !storage::looks_like_data_directory(options.data_dir) ||
      other_members(options, options.initial_cluster).empty())
    return false;
  const auto owner = storage::owner_of(options.data_dir).value_or(std::nullopt);
  if (owner && owner->name != options.name) return false;
  if (owner && !options.token_given) options.cluster_token = owner->cluster_token;
  log.warning("damage found", {{"what", why.context}});
  const auto done =
      await_damage_verdict(options, owner ? owner->cluster : ClusterId(), why.context, metrics_port, doctor, log)
          .and_then([&](const lifecycle::rejoin::Step& step) {
            const auto* aside = std::get_if<lifecycle::rejoin::SetAside>(&step);
            const std::string reason =
                "it is damaged, and " + (aside != nullptr ? aside->reason : std::get<lifecycle::rejoin::Discard>(step).reason);
            if (aside != nullptr)
              log.warning("setting the data aside to join again", {{"why", reason}, {"to", options.data_dir + "/set-aside"}});
            if (aside == nullptr) log.warning("discarding the data to join again", {{"why", reason}, {"data", options.data_dir}});
            return storage::give_up_damaged_data(options.data_dir, why.context, aside != nullptr);
          });
  if (!done) log.error("damage could not be mended", {{"what", done.error().context}});
  return done.has_value();
}

}  // namespace conclave::app
