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

/// Loses the response to the next transaction that begins by reading this key, and then fails one read of the key.
class LossyStore final : public ForwardingStore {
 public:
  LossyStore(Store& store, std::string key) : ForwardingStore(store), key_(std::move(key)) {}

  client::OperationId submit(Request request, Instant deadline, Callback done) override {
    if (losses == 2 || !reads_key(request)) return ForwardingStore::submit(std::move(request), deadline, std::move(done));
    ++losses;
    return ForwardingStore::submit(std::move(request), deadline, [done](const Result<Reply>&) { done(fail(Errc::timeout)); });
  }

  int losses = 0;

 private:
  [[nodiscard]] bool reads_key(const Request& request) const {
    const RangeOp* range = nullptr;
    if (const auto* read = std::get_if<Read>(&request); read != nullptr && losses == 1) range = std::get_if<RangeOp>(&read->query);
    if (const auto* write = std::get_if<Write>(&request); write != nullptr && losses == 0) {
      const auto* const txn = std::get_if<Txn>(&write->body);
      if (txn != nullptr && !txn->success.empty()) range = std::get_if<RangeOp>(&txn->success.front().body);
    }
    return range != nullptr && range->keys.begin == key_;
  }

  std::string key_;
};

/// Machines whose agents have the same name.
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
  LossyStore lossy{other->store, keys.spec("job")};
  Machine unlucky{lossy};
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

TEST_CASE_METHOD(AgentBench, "a lost response to an acceptance and a failed read of the spec cost no attempt", "[agent]") {
  const auto agent = start_agent(unlucky);
  schedule_job();
  pass(seconds(5));
  REQUIRE(lossy.losses == 2);
  REQUIRE(unlucky.executor.runs().size() == 1);
  CHECK(unlucky.executor.runs().front().epoch == 1);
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
