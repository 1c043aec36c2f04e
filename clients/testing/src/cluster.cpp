#include "conclave/testing/cluster.hpp"

#include <sys/wait.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <deque>
#include <fstream>
#include <future>
#include <sstream>
#include <thread>

#include "conclave/client_loop.hpp"
#include "conclave/fork_detector.hpp"
#include "member.hpp"

namespace conclave::testing {
namespace {

constexpr std::size_t members_max = 9;
constexpr seconds answer_timeout{30};
constexpr milliseconds poll_interval{10};

std::string name_of(std::size_t member) { return "n" + std::to_string(member + 1); }

std::vector<std::string> common_command(const ClusterOptions& options) {
  const char* const variable = std::getenv("CONCLAVED");
  std::vector<std::string> command{!options.program.empty() ? options.program : variable != nullptr ? variable : "conclaved"};
  const std::pair<const char*, const char*> defaults[] = {
      {"--heartbeat-interval", "25ms"}, {"--election-timeout", "250ms"}, {"--preallocate-bytes", "1MiB"}};
  for (const auto& [flag, value] : defaults) {
    const auto overrides = [flag = flag](const std::string& word) { return word.starts_with(flag); };
    if (std::none_of(options.flags.begin(), options.flags.end(), overrides)) command.insert(command.end(), {flag, value});
  }
  command.insert(command.end(), options.flags.begin(), options.flags.end());
  return command;
}

}  // namespace

struct Cluster::State {
  ~State() {
    members.clear();
    std::error_code ignored;
    if (!directory.empty()) std::filesystem::remove_all(directory, ignored);
  }

  /// On the thread of `admin`: a member dies with the thread that started it, and the caller's may end before the cluster.
  Result<void> spawn(MemberProcess& member) {
    const auto spawned = std::make_shared<std::promise<Result<void>>>();
    if (!admin->loop()->post([&member, spawned] { spawned->set_value(member.spawn()); })) return fail(admin->loop()->why_closed());
    return spawned->get_future().get();
  }

  Result<MemberProcess*> running(std::size_t member) {
    if (member >= members.size()) return fail(Errc::invalid_argument, "the cluster has no member " + std::to_string(member));
    if (!members[member].runs()) return fail(Errc::invalid_argument, "member " + std::to_string(member) + " is not running");
    return &members[member];
  }

  std::string log_of(std::size_t member) const {
    std::ostringstream text;
    if (member < members.size()) text << std::ifstream(members[member].log).rdbuf();
    return text.str();
  }

  Result<Response<Status>> status_of(std::size_t member) const {
    auto client =
        Client::open({.endpoints = {endpoints[member]}, .exactly_once = false, .follow_leader = false, .fail_fast = true});
    if (!client) return fail(client.error());
    return client->status({seconds(1)});
  }

  Result<void> await_answer(std::size_t member) {
    const auto until = std::chrono::steady_clock::now() + answer_timeout;
    for (; !status_of(member); std::this_thread::sleep_for(poll_interval)) {
      const bool all_run = std::all_of(members.begin(), members.end(), [](MemberProcess& each) { return each.runs(); });
      const auto failed = std::find_if(members.begin(), members.end(), [](MemberProcess& each) { return !each.runs(); });
      // Members wait for each other at the first start, so the log that tells the cause may be another's.
      const std::size_t culprit = started || all_run ? member : static_cast<std::size_t>(failed - members.begin());
      if (!members[culprit].runs() || std::chrono::steady_clock::now() > until)
        return fail(Errc::io_error, "member " + std::to_string(culprit) + " did not start: " + log_of(culprit));
    }
    return {};
  }

  ForkDetector forks;
  std::filesystem::path directory;
  std::optional<Client> admin;
  std::deque<MemberProcess> members;
  std::vector<std::string> endpoints;
  bool started = false;
};

Cluster::Cluster(std::unique_ptr<State> state) : state_(std::move(state)) {}
Cluster::Cluster(Cluster&&) noexcept = default;
Cluster& Cluster::operator=(Cluster&& other) noexcept {
  const Cluster old(std::exchange(state_, std::move(other.state_)));
  return *this;
}
Cluster::~Cluster() {
  if (state_ && state_->forks.in_child()) ForkDetector::keep(std::move(state_));  // the members and their data are the parent's
}

Result<Cluster> Cluster::start(const ClusterOptions& options) {
  if (options.members == 0 || options.members > members_max)
    return fail(Errc::invalid_argument, "a test cluster must have 1 to " + std::to_string(members_max) + " members");
  auto state = std::make_unique<State>();
  const char* const temporary = std::getenv("TMPDIR");
  std::string directory = std::string(temporary != nullptr && *temporary != 0 ? temporary : "/tmp") + "/conclave-test-XXXXXX";
  if (::mkdtemp(directory.data()) == nullptr)
    return fail(Errc::io_error, "cannot create " + directory + ": " + std::strerror(errno));
  state->directory = directory;
  std::string peers;
  for (std::size_t i = 0; i < options.members; ++i) {
    const MemberProcess& member = state->members.emplace_back();
    if (member.client_port.address().empty() || member.peer_port.address().empty())
      return fail(Errc::io_error, "cannot reserve a port on 127.0.0.1");
    state->endpoints.push_back(member.client_port.address());
    peers += (i == 0 ? "" : ",") + name_of(i) + "=" + member.peer_port.address();
  }
  auto admin = Client::open({.endpoints = state->endpoints, .request_timeout = answer_timeout, .name = "test cluster"});
  if (!admin) return fail(admin.error());
  state->admin.emplace(std::move(*admin));
  for (std::size_t i = 0; i < options.members; ++i) {
    MemberProcess& member = state->members[i];
    member.log = state->directory / (name_of(i) + ".log");
    member.command = common_command(options);
    member.command.insert(member.command.end(),
                          {"--name", name_of(i), "--data-dir", state->directory / name_of(i), "--members", peers, "--listen-client",
                           member.client_port.address(), "--listen-peer", member.peer_port.address()});
    if (auto spawned = state->spawn(member); !spawned) return fail(spawned.error());
  }
  for (std::size_t i = 0; i < options.members; ++i)
    if (auto answered = state->await_answer(i); !answered) return fail(answered.error());
  state->started = true;
  Cluster cluster(std::move(state));
  if (const auto leader = cluster.leader(); !leader) return fail(leader.error());
  return cluster;
}

const std::vector<std::string>& Cluster::endpoints() const { return state_->endpoints; }

Result<Client> Cluster::client(ClientOptions options) const {
  options.endpoints = state_->endpoints;
  return Client::open(std::move(options));
}

Result<std::size_t> Cluster::leader() const {
  const auto until = std::chrono::steady_clock::now() + answer_timeout;
  for (; std::chrono::steady_clock::now() < until; std::this_thread::sleep_for(poll_interval)) {
    // A deposed leader may not know it yet, so most members have to name the same one.
    std::vector<MemberId> ids(state_->members.size()), leaders(ids);
    for (std::size_t i = 0; i < ids.size(); ++i) {
      if (!state_->members[i].runs() || state_->members[i].paused) continue;
      if (const auto status = state_->status_of(i)) std::tie(ids[i], leaders[i]) = std::pair(status->member, status->leader);
    }
    for (std::size_t i = 0; i < ids.size(); ++i) {
      const auto followers = static_cast<std::size_t>(std::count(leaders.begin(), leaders.end(), ids[i]));
      if (!ids[i].is_zero() && leaders[i] == ids[i] && 2 * followers > ids.size()) return i;
    }
  }
  return fail(Errc::no_leader, "no leader was elected in 30 s; most members must be running and not paused");
}

Result<void> Cluster::pause(std::size_t member) {
  const auto process = state_->running(member);
  if (!process) return fail(process.error());
  if (std::exchange((*process)->paused, true)) return {};
  ::kill((*process)->pid, SIGSTOP);
  siginfo_t stopped{};
  (void)::waitid(P_PID, static_cast<id_t>((*process)->pid), &stopped, WSTOPPED | WEXITED | WNOWAIT);
  return {};
}

Result<void> Cluster::resume(std::size_t member) {
  const auto process = state_->running(member);
  if (!process) return fail(process.error());
  (*process)->paused = false;
  ::kill((*process)->pid, SIGCONT);
  return {};
}

Result<void> Cluster::kill(std::size_t member) {
  const auto process = state_->running(member);
  if (!process) return fail(process.error());
  (*process)->kill();
  return {};
}

Result<std::size_t> Cluster::kill_leader() {
  const auto found = leader();
  if (found) state_->members[*found].kill();
  return found;
}

Result<void> Cluster::restart(std::size_t member) {
  if (member >= state_->members.size() || state_->members[member].runs())
    return fail(Errc::invalid_argument, "member " + std::to_string(member) + " does not exist or is still running");
  if (auto spawned = state_->spawn(state_->members[member]); !spawned) return spawned;
  return state_->await_answer(member);
}

Result<void> Cluster::expire_lease(LeaseId lease) {
  const auto revoked = state_->admin->lease_revoke(lease);
  return revoked ? Result<void>() : fail(revoked.error());
}

std::string Cluster::log(std::size_t member) const { return state_->log_of(member); }

}  // namespace conclave::testing
