#include "fake_leader.hpp"

#include <fstream>

#include "conclave/backup/key.hpp"
#include "conclave/backup/times.hpp"
#include "conclave/location/location.hpp"
#include "conclave/restore/location_source.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::restore_test {

FakeLeader::FakeLeader(WrittenLog& log, const std::filesystem::path& to) : log_(log) {
  look.leads = true;
  look.term = Term(1);
  look.plan.to = to.string();
  look.timeline = timeline;
  look.incarnations = {log.incarnation()};
  look.first_use = true;
  tuning.upload_every = milliseconds(5);
  tuning.check_every = milliseconds(30);
  tuning.keep_merged_sources = {};
}

FakeLeader& FakeLeader::start() {
  shipper_.emplace(cluster, *this, static_cast<LogSink&>(*this), tuning);
  return *this;
}

void FakeLeader::stop() {
  change([this] { over_ = true; });
  shipper_.reset();
}

void FakeLeader::change(const std::function<void()>& what) {
  const std::scoped_lock lock(mutex_);
  what();
  changed_.notify_all();
}

void FakeLeader::await_locked(const std::function<bool()>& holds) {
  std::unique_lock lock(mutex_);
  const bool held = changed_.wait_for(lock, seconds(60), holds);
  CAPTURE(warnings_, report_ ? report_->status.error : "no report");
  REQUIRE(held);
}

void FakeLeader::write(std::uint64_t entries) {
  change([&] { log_.write(entries); });
}

void FakeLeader::write_segments(std::uint64_t count) {
  for (; count > 0; --count) {
    write(1);
    await_shipped();
  }
}

void FakeLeader::allow_copies() {
  change([this] { holds_copies = false; });
}

void FakeLeader::flush_up_to(std::optional<Index> index) {
  change([&] { flushed = index; });
}

void FakeLeader::await_polls() {
  std::uint64_t before = 0;
  change([&] { before = polls_; });
  await_locked([&] { return polls_ > before + 3; });
}

void FakeLeader::write_and_step_down(std::uint64_t entries) {
  change([&] {
    log_.write(entries);
    look.leads = false;
  });
  await_locked([this] { return !report_; });
}

void FakeLeader::write_and_drain(std::uint64_t entries) {
  change([&] {
    log_.write(entries);
    look.stopping = true;
  });
  await_locked([this] { return drained_; });
}

uploader::Member::Report FakeLeader::await(const std::function<bool(const Report&)>& holds) {
  Report found;
  await_locked([&] { return report_ && holds(found = *report_); });
  return found;
}

void FakeLeader::await_shipped() {
  await([this](const Report& report) { return report.uploaded >= log_.entries().back()->id.index; });
}

void FakeLeader::await_checks() {
  // The first check may have begun earlier, and the files that the second one finds are read back before the third.
  std::int64_t after = backup::time_now().time_since_epoch().count();
  for (int round = 0; round < 3; ++round)
    after = await([after](const Report& report) { return report.status.checked_millis > after; }).status.checked_millis;
}

uploader::Member::Report FakeLeader::await_healthy() {
  await_checks();
  return await([this](const Report& report) {
    return !report.status.failing && report.status.first_millis != 0 && report.status.last_revision == log_.at.rbegin()->first &&
           report.uploaded >= log_.entries().back()->id.index;
  });
}

std::string FakeLeader::await_failing() {
  return await([](const Report& report) { return report.status.failing; }).status.error;
}

std::string FakeLeader::warnings() {
  const std::scoped_lock lock(mutex_);
  return warnings_;
}

Result<uploader::Member::Now> FakeLeader::now() {
  const std::scoped_lock lock(mutex_);
  if (over_) return fail(Errc::shutting_down);
  look.applied = log_.entries().back()->id;
  look.durable = flushed.value_or(look.applied.index);
  look.revision = log_.at.rbegin()->first;
  ++polls_;
  changed_.notify_all();
  return look;
}

Result<std::vector<raft::EntryPtr>> FakeLeader::log(Index from, std::size_t) {
  const std::scoped_lock lock(mutex_);
  std::vector<raft::EntryPtr> found;
  for (const raft::EntryPtr& entry : log_.entries())
    if (from >= first_kept && entry->id.index >= from && entry->id.index <= flushed.value_or(entry->id.index))
      found.push_back(entry);
  return found;
}

void FakeLeader::report(std::optional<Report> report) {
  change([&] { report_ = std::move(report); });
}

void FakeLeader::drained() {
  change([this] { drained_ = true; });
}

Result<std::optional<uploader::Member::Piece>> FakeLeader::read_snapshot(std::uint64_t) {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return over_ || !holds_copies; });
  if (over_) return fail(Errc::shutting_down);
  const raft::EntryId last = log_.entries().back()->id;
  const std::string bytes = log_.copy(last.index).bytes;
  return std::optional<Piece>(Piece{last, bytes.size(), Bytes(bytes), log_.settings()});
}

void FakeLeader::write(LogLevel, std::string_view, std::initializer_list<LogField> fields) {
  change([&] {
    for (const LogField& field : fields)
      if (field.key == "why") warnings_ += std::get<std::string>(field.value) + "\n";
  });
}

backup::BackupFiles files_in(const std::filesystem::path& place) {
  return backup::BackupFiles(location::in_directory(place.string())->list().value());
}

std::map<std::string, std::string> content_of(const std::filesystem::path& place) {
  const auto store = location::in_directory(place.string());
  const auto names = store->list();
  std::map<std::string, std::string> content;
  for (const std::string& name : names.value()) content[name] = store->get(name).value();
  return content;
}

void damage(const std::filesystem::path& path) {
  std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
  const auto middle = static_cast<std::streamoff>(std::filesystem::file_size(path) / 2);
  const int byte = file.seekg(middle).get();
  REQUIRE(file.seekp(middle).put(static_cast<char>(byte ^ 1)).flush().good());
}

std::unique_ptr<backup::Key> write_key(const std::filesystem::path& path, char digit) {
  const std::filesystem::path next = path.string() + ".new";
  std::ofstream(next) << std::string(64, digit);
  std::filesystem::rename(next, path);
  return std::move(backup::read_key_file(path).value());
}

void check_newest(const WrittenLog& log, const std::filesystem::path& place, const backup::Key* key) {
  const auto state = restore::state_at_location(*location::in_directory(place.string()), {}, {key});
  CAPTURE(state ? "" : state.error().context);
  REQUIRE(state.has_value());
  CHECK(state->meta.revision == log.at.rbegin()->first);
  CHECK(keys_of(*state) == log.at.rbegin()->second);
}

}  // namespace conclave::restore_test
