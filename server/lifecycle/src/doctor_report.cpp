#include <nlohmann/json.hpp>

#include "conclave/backup/times.hpp"
#include "data_directory.hpp"
#include "doctor.hpp"

namespace conclave::lifecycle {

std::string diagnosis_json(const Options& options, const OwnView& view, const Findings& findings, const std::string& refusal) {
  advice::Report report = report_of(findings);
  for (std::size_t i = 0; i < report.copies.size(); ++i) {
    if (const std::int64_t millis = findings.diagnosis.copies.at(i).millis; millis != 0)
      report.copies[i].time = backup::text_of_time(std::chrono::floor<seconds>(backup::TimeOfDay(milliseconds(millis))));
  }
  report.lost = view.membership.timeline.loss;
  report.refusal = refusal;
  if (options.as_etcd) report.peer_scheme = options.peer_tls.cert_file.empty() ? "http" : "https";
  return advice::encode_report(report);
}

Result<std::string> diagnose_stopped_member(const Options& options, LogSink& log) {
  const auto contents = inspect(options, log);
  if (!contents) return fail(contents.error());
  OwnView view{identity_of(config_of(options), contents->owner ? &*contents->owner : nullptr), {.state = MemberState::empty}};
  view.self.incarnation = unknown_incarnation;
  std::string damage;
  if (contents->owner) {
    const auto survivor = read_closed_directory(options, options.data_dir, log);
    if (survivor) {
      view = view_of(view.self, *survivor);
      if (const auto rival = evidence::decode_rival(contents->rival_note).value_or(std::nullopt)) {
        view.report.copies.front().successor_revision = rival->successor_revision;
        view.report.copies.front().successor_is_unconfirmed = rival->is_unconfirmed;
      }
    } else if (survivor.error().code == Errc::already_exists) {
      return nlohmann::json{{"running_at", options.advertise_client}}.dump(-1, ' ', false,
                                                                           nlohmann::json::error_handler_t::replace);
    } else if (survivor.error().code == Errc::corruption) {
      view.report.state = MemberState::damaged;
      damage = ", and its data is damaged (" + survivor.error().context + ")";
    } else if (survivor.error().code != Errc::invalid_argument) {
      return fail(survivor.error());
    }
  }
  if (const auto note = decode_peers(contents->peers_note)) {
    view.callers = note->peers;
    if (!contents->owner && !options.name_given) view.self.name = note->name;
    if (!contents->owner && !options.token_given) view.self.token = note->token;
  }
  if (contents->set_aside) view.report.copies.push_back(*contents->set_aside);
  view.report.client_address = options.advertise_client;
  view.report.waits_for = "its process is not running" + damage;
  return Surveyor(options, log).run(view).transform([&](const Findings& findings) {
    return diagnosis_json(options, view, findings);
  });
}

}  // namespace conclave::lifecycle
