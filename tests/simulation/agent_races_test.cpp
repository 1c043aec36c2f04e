#include "conclave/scheduler/agent.hpp"
#include "conclave/scheduler/board.hpp"
#include "conclave/scheduler/leader.hpp"
#include "forwarding_store.hpp"
#include "recipe_bench.hpp"

/// The scheduler's agent when one chosen write is lost or late.
namespace conclave::sim {
namespace {

/// Its runs never end.
class EndlessExecutor final : public scheduler::Executor {
 public:
  void listen(OnEnd) override {}
  [[nodiscard]] std::vector<scheduler::RunId> runs() const override { return runs_; }
  void start(const scheduler::RunOrder& order) override { runs_.push_back(order.id); }
  void stop(const scheduler::RunId&) override {}
  [[nodiscard]] std::optional<scheduler::RunState> state(const scheduler::RunId& run) const override {
    scheduler::RunState running;
    running.phase = scheduler::Phase::running;
    return std::ranges::count(runs_, run) == 0 ? std::nullopt : std::optional(running);
  }
  void forget(const scheduler::RunId&) override {}
  void live_until(Instant) override {}

 private:
  std::vector<scheduler::RunId> runs_;
};

/// Two machines whose agents have the same name.
struct AgentBench : Bench {
  struct Machine {
    explicit Machine(client::Store& inner) : store(inner) {}
    DelayingStore store;
    recipes::core::HubPtr hub = std::make_shared<recipes::core::Hub>(store);
    EndlessExecutor executor;
  };

  ~AgentBench() {
    one->store.close();
    other->store.close();
  }
  std::shared_ptr<scheduler::Agent> start_agent(Machine& machine) const {
    scheduler::AgentOptions options;
    options.name = "a";
    options.record.capacity = {2000, 512, 1};
    auto agent = std::make_shared<scheduler::Agent>(machine.hub, keys, options, machine.executor);
    agent->start();
    return agent;
  }
  void schedule_job() {
    scheduler::LeaderOptions options;
    options.keeper = one->keeper;
    std::make_shared<scheduler::Scheduler>(one->hub, keys, options)->start();
    scheduler::Submission submission;
    scheduler::Spec& spec = submission.specs.emplace_back();
    spec.id = "job";
    spec.command = {"work"};
    run(scheduler::Board(one->hub, keys).submit(submission, {}));
  }

  scheduler::Keys keys{"test"};
  Machine first{one->store};
  Machine second{other->store};
};

}  // namespace

TEST_CASE_METHOD(AgentBench, "an agent whose acceptance is lost does not take that of another machine for its own", "[agent]") {
  const auto predecessor = start_agent(first);
  schedule_job();
  pass(seconds(5));
  REQUIRE(first.executor.runs().size() == 1);
  predecessor->stop();
  second.store.delay_next_put(keys.job("job"));
  const auto successor = start_agent(second);
  pass(seconds(5));
  REQUIRE(second.store.delayed.has_value());
  CHECK(second.executor.runs().empty());
}

TEST_CASE_METHOD(AgentBench, "a late report of progress does not start a running job's record again", "[agent]") {
  const auto agent = start_agent(second);
  schedule_job();
  for (int step = 0; step < 1000 && second.executor.runs().empty(); ++step) pass(milliseconds(10));
  second.store.delay_next_put(keys.job("job"));
  pass(seconds(5));
  const Reply late = run(recipes::core::execute(other->store, second.store.delayed.value(), {}));
  CHECK_FALSE(recipes::core::txn_succeeded(late).value());
}

}  // namespace conclave::sim
