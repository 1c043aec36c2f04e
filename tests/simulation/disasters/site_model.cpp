#include "disasters/site_model.hpp"

#include <algorithm>

namespace conclave::sim::model {
namespace {

constexpr std::uint64_t model_revision_margin = 1'000'000;

std::pair<Term, std::size_t> end_of(const Data& data) { return {data.log.back().term, data.log.size()}; }

bool runs_beside(const Host& host, const Host& other) { return host.runs() && host.data->history == other.data->history; }

bool would_win(const Host& candidate, const std::vector<Host>& hosts) {
  const Voters& voters = candidate.data->log.back().voters;
  const auto is_voter = [&](const Host& host) {
    return voters.contains(host.name) && voters.at(host.name) == host.data->incarnation;
  };
  const auto votes = std::ranges::count_if(hosts, [&](const Host& host) {
    return runs_beside(host, candidate) && is_voter(host) && end_of(*host.data) <= end_of(*candidate.data);
  });
  return is_voter(candidate) && static_cast<std::size_t>(votes) > voters.size() / 2;
}

}  // namespace

std::set<WriteId> Data::writes() const {
  std::set<WriteId> all;
  for (const Entry& entry : log) all.insert(entry.write);
  all.erase(0);
  return all;
}

StateCopy Data::as_copy(StateCopy::Kind kind, const std::string& holder) const {
  StateCopy copy{kind, holder, {}, ClusterId(history), TimelineId(history), TimelineId(parent), restored_from, recovered};
  if (kind == StateCopy::Kind::backup)
    copy = {kind, holder, "b/" + std::to_string(history), ClusterId(history), TimelineId(history)};
  copy.term = log.back().term;
  copy.index = Index(log.size());
  copy.revision = log.back().revision;
  copy.millis = log.at(applied - 1).millis;
  return copy;
}

Site::Site(std::size_t size) {
  Entry first{Term(1), 0, Revision(1), millis, {}};
  for (std::size_t i = 1; i <= size; ++i) first.voters["n" + std::to_string(i)] = Incarnation(next_id++);
  const std::uint64_t history = next_id++;
  for (const auto& [name, incarnation] : first.voters)
    hosts.push_back({.name = name, .data = Data{.history = history, .incarnation = incarnation, .log = {first}, .applied = 1}});
  backup.push_back(*hosts.front().data);
}

void Site::elect() {
  for (Host& host : hosts) host.leads = host.leads && host.runs() && would_win(host, hosts);
  for (Host& host : hosts) {
    if (!host.runs() || !would_win(host, hosts)) continue;
    if (std::ranges::any_of(hosts, [&](const Host& other) { return other.leads && runs_beside(other, host); })) continue;
    host.leads = true;
    Term& term = terms[host.data->history];
    term = std::max(term, host.data->log.back().term).next();
    append(host, false);
  }
  for (Host& host : hosts) host.has_leader = false;
  for (Host& host : hosts)
    if (host.leads) commit(host);
}

void Site::append(Host& leader, bool is_write, std::optional<Voters> voters) {
  Entry entry = leader.data->log.back();
  entry.term = terms.at(leader.data->history);
  entry.write = is_write ? next_id++ : 0;
  if (is_write) entry.revision = entry.revision.next();
  if (is_write) entry.millis = millis += 1000;
  if (voters) entry.voters = std::move(*voters);
  leader.data->log.push_back(std::move(entry));
}

void Site::commit(Host& leader) {
  const std::vector<Entry> log = leader.data->log;
  for (Host& host : hosts) {
    const Voters& voters = log.back().voters;
    if (!runs_beside(host, leader) || !voters.contains(host.name) || voters.at(host.name) != host.data->incarnation) continue;
    host.data->log = log;
    host.data->applied = log.size();
    host.has_leader = true;
  }
  acknowledged.merge(leader.data->writes());
}

void Site::upload(const Host& leader) {
  const Data& data = *leader.data;
  if (!backup_readable || (data.parent != 0 && !data.recovered)) return;
  const auto own = std::ranges::find(backup, data.history, &Data::history);
  const bool follows = own == backup.end() ? backup.back().history == data.parent : own + 1 == backup.end();
  backup_is_spoilt = backup_is_spoilt || !follows;
  if (own != backup.end()) *own = data;
  if (own == backup.end() && follows) backup.push_back(data);
}

Data Site::successor_of(const Data& source, const std::string& name, bool recovered) {
  Data data{next_id++,
            source.history,
            source.log.back().revision,
            recovered,
            source.has_manual_restore || !recovered,
            Incarnation(next_id++),
            source.log};
  Entry first = data.log.back();
  first = {first.term, 0, Revision(first.revision.value() + model_revision_margin), millis += 1000, {{name, data.incarnation}}};
  data.log.push_back(first);
  data.applied = data.log.size();
  return data;
}

peering::PeerAnswer Site::answer_of(const Host& host) const {
  if (!host.up) return {host.name, "timed out"};
  peering::PeerAnswer answer{.name = host.name, .report = PeerReport{.empty = !host.runs(), .leads = host.leads}};
  PeerReport& report = *answer.report;
  report.client_address = host.name;
  report.recovering = host.recovering.has_value();
  if (host.recovering) report.obstacle = "it is recovering the cluster";
  if (host.data) {
    for (const auto& [name, incarnation] : host.data->log.back().voters) report.voters.push_back({incarnation, name, name, name});
    report.copies.push_back(host.data->as_copy(StateCopy::Kind::member, {}));
    report.copies.back().open = host.runs();
    report.copies.back().serves = host.has_leader;
  }
  if (host.set_aside) report.copies.push_back(host.set_aside->as_copy(StateCopy::Kind::set_aside, {}));
  if (!host.runs()) return answer;
  answer.incarnation = host.data->incarnation;
  answer.cluster = ClusterId(host.data->history);
  answer.timeline = TimelineId(host.data->history);
  answer.parent_cluster = ClusterId(host.data->parent);
  answer.parent_timeline = TimelineId(host.data->parent);
  return answer;
}

lifecycle::Survey Site::survey_by(const Host& host) const {
  lifecycle::Survey survey;
  for (const Host& other : hosts) {
    survey.answers.push_back(answer_of(other));
    survey.listed.push_back(other.name);
  }
  for (const Data& timeline : backup)
    if (backup_readable) survey.stored.push_back(timeline.as_copy(StateCopy::Kind::backup, host.name));
  if (!backup_readable) survey.backup_problem = "it is not mounted";
  if (backup_readable && backup_is_spoilt) survey.backup_problem = "two clusters have written side by side";
  return survey;
}

lifecycle::OwnDirectory Site::directory_of(const Host& host) const {
  const Data& data = *host.data;
  lifecycle::OwnDirectory own{host.name, MemberId(), data.incarnation, ClusterId(data.history), TimelineId(data.history)};
  for (const auto& [name, incarnation] : data.log.back().voters) own.voters.push_back(name);
  own.revision = data.log.back().revision;
  own.has_leader = host.has_leader;
  return own;
}

const Data& Site::data_of(const StateCopy& copy) const {
  if (copy.kind == StateCopy::Kind::backup) return *std::ranges::find(backup, copy.timeline.value(), &Data::history);
  const Host& host = *std::ranges::find(hosts, copy.holder, &Host::name);
  return copy.kind == StateCopy::Kind::member ? *host.data : *host.set_aside;
}

}  // namespace conclave::sim::model
