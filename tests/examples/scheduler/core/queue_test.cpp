#include "conclave/scheduler_core/queue.hpp"

#include "conclave/test/catch.hpp"
#include "pictures.hpp"

namespace conclave::scheduler {

using test::Made;
using test::spec;

TEST_CASE("the queue has a row for each job or array, in the order in which they will be served, and why they wait") {
  Made made;
  made.scheduler();
  made.agent("a", {0, 0, 2});
  Spec sweep = spec("sweep");
  sweep.count = 12;
  made.submit(sweep);
  made.submit(spec("later"));
  Spec urgent = spec("urgent");
  urgent.priority = 90;
  urgent.labels = {{"gpu", "a100"}};
  made.submit(urgent);
  Spec then = spec("then");
  then.after = {"sweep"};
  made.submit(then);
  made.give("sweep.0", "a");
  const Waiting waiting(made.picture);
  REQUIRE(waiting.rows().size() == 4);
  CHECK(waiting.rows()[0].spec == "urgent");
  CHECK(waiting.rows()[0].why == "no agent has gpu=a100");
  CHECK(waiting.rows()[1].first == "sweep.1");
  CHECK(waiting.rows()[1].jobs == 11);
  CHECK(waiting.why("sweep.11") == "1 slot needed, 0 free on a");
  CHECK(waiting.why("later") == "1 slot needed, but free capacity on a is reserved for sweep");
  CHECK(waiting.why("then") == "waiting for sweep.0");
  CHECK(waiting.why("sweep.0").empty());
  made.erase(made.keys.agent("a"));
  CHECK(Waiting(made.picture).why("sweep.0").starts_with("a is unreachable, so its run has ended"));
}

TEST_CASE("a job that is tried again says when and why") {
  Made made;
  made.scheduler();
  made.agent("a", {0, 0, 2});
  made.submit(spec("x"));
  JobRecord record;
  record.reason = "exit code 3";
  record.delay_ms = 700;
  made.job("x", record);
  CHECK(Waiting(made.picture).why("x") == "will be retried after a backoff of 700 ms (exit code 3)");
}

TEST_CASE("a job that waits for a scheduler says so") {
  Made made;
  made.submit(spec("x"));
  CHECK(Waiting(made.picture).why("x") == "no scheduler is running; no agent is running");
  made.agent("a", {0, 0, 2});
  CHECK(Waiting(made.picture).rows().at(0).why == "no scheduler is running");
  JobRecord record;
  record.phase = Phase::failed;
  record.reason = "exit code 3";
  made.job("x", record);
  CHECK(Waiting(made.picture).why("x") == "no scheduler is running (exit code 3)");
}

}  // namespace conclave::scheduler
