#include "process_executor.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <thread>

#include "conclave/base/parse_number.hpp"
#include "conclave/base/text.hpp"
#include "conclave/posix/read_file.hpp"
#include "conclave/posix/signals.hpp"
#include "conclave/program/process.hpp"
#include "conclave/scheduler_core/lost_runs.hpp"

namespace conclave::scheduler {
namespace {

constexpr Duration look_every = milliseconds(20);
constexpr Duration tidy_every = seconds(60);

RunState lost(std::string why) {
  RunState state;
  state.phase = Phase::lost;
  state.reason = std::move(why);
  return state;
}

/// Files are not flushed, so after a reboot a deleted reservation may be there again. The boot id voids it.
std::string reservation_prefix() { return read_whole("/proc/sys/kernel/random/boot_id").value_or(""); }

std::optional<std::int64_t> read_reservation(const std::filesystem::path& path) {
  const std::string text = read_whole(path).value_or("");
  std::string_view rest = text;
  const std::string prefix = rest.empty() ? "" : reservation_prefix();
  return !prefix.empty() && take_prefix(rest, prefix) ? parse_whole_number<std::int64_t>(rest) : std::nullopt;
}

/// The reboot step holds the lock for a moment, to see whether an agent runs.
bool take_lock(int lock) {
  constexpr int tries_max = 10;
  for (int tries = 0; tries < tries_max; ++tries) {
    if (flock(lock, LOCK_EX | LOCK_NB) == 0) return true;
    std::this_thread::sleep_for(look_every);
  }
  return false;
}

/// One closed directory hides the files of all runs, also of earlier ones. The directories below it keep the umask's modes, so a
/// job that changes to another user can still use the working directory that it has inherited.
Result<void> make_private_directory(const std::filesystem::path& path) {
  if (::mkdir(path.c_str(), S_IRWXU) != 0 && errno != EEXIST) return posix::file_error("create", path);
  if (::chmod(path.c_str(), S_IRWXU) != 0) return posix::file_error("set the mode of", path);
  return {};
}

}  // namespace

Result<std::unique_ptr<ProcessExecutor>> ProcessExecutor::open(recipes::core::Store& store, std::filesystem::path state,
                                                               ExecutorOptions options) {
  std::error_code failed;
  state = std::filesystem::absolute(state, failed);
  std::filesystem::create_directories(state, failed);
  if (failed) return fail(Errc::io_error, state.string() + ": " + failed.message());
  for (const char* const name : {"runs", "reserved"})
    if (const auto made = make_private_directory(state / name); !made) return fail(made.error());
  const int lock = ::open((state / "lock").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (lock < 0) return fail(Errc::io_error, (state / "lock").string() + ": " + std::strerror(errno));
  if (!take_lock(lock)) {
    close(lock);
    return fail(Errc::already_exists, "another agent is using the state directory " + state.string() + "; choose another --state");
  }
  auto fence = Fence::open(state / "fence");
  if (!fence) {
    close(lock);
    return fail(fence.error());
  }
  std::unique_ptr<ProcessExecutor> made(new ProcessExecutor(store, std::move(state), lock, std::move(*fence), std::move(options)));
  made->find();
  return made;
}

ProcessExecutor::ProcessExecutor(recipes::core::Store& store, std::filesystem::path state, int lock, std::unique_ptr<Fence> fence,
                                 ExecutorOptions options)
    : store_(store),
      state_(std::move(state)),
      lock_(lock),
      fence_(std::move(fence)),
      options_(std::move(options)),
      kept_(state_ / "runs", options_.keep) {}

ProcessExecutor::~ProcessExecutor() {
  *lives_ = false;
  close(lock_);
}

void ProcessExecutor::find() {
  std::error_code failed;
  std::vector<std::filesystem::path> found;
  for (const auto& entry : std::filesystem::directory_iterator(state_ / "runs", failed)) found.push_back(entry.path());
  for (const auto& path : found) {
    const std::string name = path.filename().string();
    const auto id = name.starts_with('.') ? std::nullopt : run_of(name);  // with a dot: about to be removed
    const RunFiles files{path};
    if (id && std::filesystem::exists(files.kept())) continue;
    // A keeper that begins at this moment shows itself before it looks for its order: either it is seen here, or it finds none.
    if (id && !std::filesystem::exists(files.keeper())) std::filesystem::remove(files.order(), failed);
    if (id && std::filesystem::exists(files.keeper()))
      take_over(*id, files);
    else
      std::filesystem::remove_all(path, failed);
  }
  for (const auto& entry : std::filesystem::directory_iterator(state_ / "reserved", failed))
    if (!read_reservation(entry.path())) std::filesystem::remove(entry.path(), failed);
  std::set<std::string> known;
  for (const auto& [id, run] : runs_) known.insert(directory_name(id));
  if (options_.groups) options_.groups->end_others(known);
}

void ProcessExecutor::take_over(const RunId& id, const RunFiles& files) {
  Run run;
  run.files = files;
  run.keeper = read_mark(files.keeper()).value_or(ProcessMark{});
  if (const auto order = order_from_json(read_whole(files.order()).value_or(""))) run.outlives_by = outlive_of(order->spec);
  runs_[id] = std::move(run);
}

milliseconds ProcessExecutor::outlives_by(const RunId& run) const {
  const auto found = runs_.find(run);
  return found == runs_.end() ? milliseconds(0) : found->second.outlives_by;
}

void ProcessExecutor::listen(OnEnd on_end) {
  on_end_ = std::move(on_end);
  tidy();
  look_soon();
}

std::vector<RunId> ProcessExecutor::runs() const {
  std::vector<RunId> all;
  for (const auto& [id, run] : runs_)
    if (!run.is_forgotten) all.push_back(id);
  return all;
}

std::int64_t ProcessExecutor::reserve(const RunId& id, std::int64_t now_ms) {
  const auto path = RunFiles{state_ / "runs" / directory_name(id)}.reservation();
  if (const auto earlier = read_reservation(path)) return *earlier;
  // Without the file, a successor takes the run for one that may have started, which is safe.
  (void)write_whole(path, reservation_prefix() + std::to_string(now_ms));
  return now_ms;
}

void ProcessExecutor::start(const RunOrder& order) {
  Run& run = runs_[order.id];
  run.files.directory = state_ / "runs" / directory_name(order.id);
  run.outlives_by = outlive_of(order.spec);
  const auto prepared = prepare(order, run.files);
  const auto keeper = prepared ? spawn(run.files) : Result<ProcessMark>(fail(prepared.error()));
  if (keeper)
    run.keeper = *keeper;
  else
    run.end = lost(keeper.error().message());
  look_soon();
}

Result<void> ProcessExecutor::prepare(const RunOrder& order, const RunFiles& files) const {
  std::error_code failed;
  // Of an earlier job of this name, which was discarded.
  if (std::filesystem::exists(files.kept(), failed)) remove_aside(files.directory);
  std::filesystem::create_directories(files.work(), failed);
  if (options_.groups) {
    const auto group = options_.groups->make(directory_name(order.id), order.spec.resources);
    if (!group) return fail(group.error());
    if (auto named = write_whole(files.group(), group->string()); !named) return named;
  }
  return write_whole(files.order(), to_json(order));
}

Result<ProcessMark> ProcessExecutor::spawn(const RunFiles& files) const {
  const auto hold_sigterm = [] {  // until the keeper has installed its handler
    posix::block_signals({SIGTERM});
    return 0;
  };
  const auto pid = program::spawn(
      {.command = {"/proc/self/exe", "keep", files.directory, state_ / "fence", std::to_string(options_.output_limit)},
       .input = program::null_device,
       .output = program::null_device,
       .errors = program::null_device,
       .group = program::ProcessGroup::own_session,
       .before_exec = hold_sigterm});
  if (!pid) return fail(pid.error());
  // Our child: its number is nobody else's before it ends.
  const auto mark = mark_of(*pid);
  return mark ? *mark : ProcessMark{*pid, 0};
}

void ProcessExecutor::stop(const RunId& id) {
  const auto found = runs_.find(id);
  if (found != runs_.end() && !found->second.end && is_alive(found->second.keeper)) kill(found->second.keeper.pid, SIGTERM);
}

std::optional<RunState> ProcessExecutor::state(const RunId& id) const {
  const auto found = runs_.find(id);
  if (found == runs_.end() || found->second.is_forgotten) return std::nullopt;
  if (found->second.end) return found->second.end;
  RunState state;
  state.phase = Phase::running;
  read_excerpts(found->second.files.output(), state);
  return state;
}

void ProcessExecutor::forget(const RunId& id) {
  std::error_code absent;
  std::filesystem::remove(RunFiles{state_ / "runs" / directory_name(id)}.reservation(), absent);
  const auto found = runs_.find(id);
  if (found == runs_.end()) return;
  stop(id);
  found->second.is_forgotten = true;
  look_soon();
}

Result<OutputPiece> ProcessExecutor::read(const RunId& run, const std::string& file, std::uint64_t from, std::size_t most) const {
  return kept_.read(run, file, from, most);
}

void ProcessExecutor::tidy() {
  if (store_.is_closed()) return;
  kept_.tidy();
  store_.call_at(store_.now() + tidy_every, [this, lives = lives_] {
    if (*lives) tidy();
  });
}

void ProcessExecutor::look_soon() {
  if (looking_ || store_.is_closed()) return;
  looking_ = true;
  store_.call_at(store_.now() + look_every, [this, lives = lives_] {
    if (!*lives) return;
    looking_ = false;
    if (!store_.is_closed()) look();
  });
}

/// Ends stand in files, whoever's child the keeper is.
void ProcessExecutor::look() {
  std::vector<RunId> ended;
  bool goes_on = false;
  for (auto next = runs_.begin(); next != runs_.end();) {
    auto& [id, run] = *next;
    if (!run.end) {
      const bool alive = is_alive(run.keeper);  // before the file: a keeper that is gone has written what it will
      const auto text = read_whole(run.files.end());
      if (text) run.end = run_from_json(*text).value_or(lost("the result file of the run cannot be read"));
      if (!run.end && !alive) run.end = lost("the process that supervised the run died");
      // With the keeper the kernel killed the command, but not what that had started.
      const auto group = !text && !alive ? read_whole(run.files.group()) : std::nullopt;
      if (group && !group->empty()) remove_group(*group);
    }
    goes_on = goes_on || !run.end;
    if (run.end && run.is_forgotten) {
      kept_.add(run.files, *run.end);
      next = runs_.erase(next);
      continue;
    }
    if (run.end && !std::exchange(run.is_told, true)) ended.push_back(id);
    ++next;
  }
  if (goes_on) look_soon();
  for (const RunId& id : ended) {
    const auto found = runs_.find(id);
    if (found != runs_.end() && on_end_) on_end_(id, RunState(*found->second.end));
  }
}

}  // namespace conclave::scheduler
