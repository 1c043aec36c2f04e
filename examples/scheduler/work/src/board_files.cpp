#include "conclave/recipes_core/place.hpp"
#include "conclave/scheduler/board.hpp"
#include "reads.hpp"
#include "wakener.hpp"

/// What runs wrote, from the agents that have it.
namespace conclave::scheduler {

using namespace recipes::core;

namespace {

constexpr milliseconds asker_ttl(10'000);
constexpr Duration answer_patience = seconds(10);

/// A run's output comes from its agent; from the record in the store if that has it too, or the agent has nothing.
bool is_better_asked(const LogTail& tail, std::uint64_t epoch, const RunRecord& run) {
  return !run.agent.empty() && !tail.is_covered_by(epoch, run);
}

}  // namespace

Task<Result<OutputPiece>> Board::read_file(HubPtr hub, Keys keys, std::string agent, FileAsk ask, Call call) {
  Store& store = hub->store();
  auto looking = row_at(store, keys.agent(agent), call);
  Result<std::optional<KeyValue>> row = co_await std::move(looking);
  if (!row) co_return fail(std::move(row.error()));
  const auto record = *row ? agent_from_json((*row)->value) : std::nullopt;
  if (!record || !record->answers || record->leaving)
    co_return fail(Errc::key_not_found, "agent " + agent + " has the files but is not running, or is too old to serve them");
  auto granting = hub->keeper({asker_ttl, "asks agents for files"})->lease(call);
  Result<KeptLeasePtr> lease = co_await std::move(granting);
  if (!lease) co_return fail(std::move(lease.error()));
  const std::string id = (*lease)->unique_name();
  PutOp question;
  question.key = keys.asks(agent) + id;
  question.value = to_json(ask);
  question.lease = (*lease)->id();
  auto putting = execute(store, Write{std::move(question), {}}, call);
  Result<Reply> put = co_await std::move(putting);
  if (!put) co_return fail(std::move(put.error()));

  const auto answer = std::make_shared<std::optional<std::string>>();
  const auto told = std::make_shared<Listeners<>>();
  WatchOptions of_answer;
  of_answer.keys = conclave::Keys::one(keys.answer(id));
  of_answer.from = put->header.revision.next();
  const auto hear = [answer, told](const WatchNotice& notice) {
    if (const auto* events = std::get_if<WatchEvents>(&notice))
      for (const Event& event : events->events)
        if (event.kind == EventKind::put) *answer = event.kv.value;
    told->tell();
  };
  const WatchHold watch(store, store.watch(std::move(of_answer), hear));
  const Instant until = std::min(call.deadline, store.now() + answer_patience);
  while (!*answer && store.now() < until && !call.stop->raised() && !store.is_closed()) {
    Wakener wakener(store, until);
    const Subscription on_answer = told->add(wakener.wake());
    const Subscription on_stop = call.stop->on_raise(wakener.wake());
    co_await wakener.woken();
  }
  Txn tidy;
  tidy.then(DeleteOp{conclave::Keys::one(keys.asks(agent) + id), false})
      .then(DeleteOp{conclave::Keys::one(keys.answer(id)), false});
  store.submit(Write{std::move(tidy), {}}, store.now() + answer_patience, [](const Result<Reply>&) {});
  if (!*answer) co_return fail(Errc::key_not_found, "agent " + agent + " did not respond to the file request in time");
  co_return answer_from(**answer);
}

Task<Result<Board::LogStep>> Board::log(HubPtr hub, Keys keys, LogAsk ask, LogTail tail, Call call) {
  auto showing = show(hub, keys, ask.job, call);
  Result<Shown> shown = co_await std::move(showing);
  if (!shown) co_return fail(std::move(shown.error()));
  const auto job = shown->jobs.find(ask.job);
  if (job == shown->jobs.end())
    co_return fail(Errc::invalid_argument,
                   "job: " + ask.job + " is an array; name one of its elements, such as " + element_of(ask.job, 0));
  LogStep step;
  step.tail = tail;
  step.job = job->second.record;
  const std::map<std::uint64_t, RunRecord>& runs = shown->runs[ask.job];
  if (runs.empty() && ask.epoch == 0) co_return step;
  const std::uint64_t wanted = ask.epoch != 0 ? ask.epoch : tail.epoch();
  auto run = wanted == 0 ? std::prev(runs.end()) : runs.find(wanted);
  if (run == runs.end() && ask.epoch != 0)
    co_return fail(Errc::key_not_found, "epoch: attempt " + std::to_string(ask.epoch) + " not found");
  if (run == runs.end()) run = std::prev(runs.end());
  const auto next = std::next(run);
  if (ask.epoch == 0 && tail.epoch() != 0 && next != runs.end() && tail.taken() >= run->second.output_bytes) {
    run = next;
    step.text = "[... attempt " + std::to_string(run->first) + " on " + run->second.agent + " ...]\n";
  }
  const std::uint64_t epoch = run->first;
  step.epoch = epoch;
  step.run = run->second;
  if (ask.last != 0 && tail.epoch() == 0) step.text += step.tail.leap(epoch, step.run, ask.last);
  if (is_better_asked(step.tail, epoch, step.run)) {
    const std::uint64_t from = step.tail.epoch() == epoch ? step.tail.taken() : 0;
    auto reading = read_file(hub, keys, step.run.agent, {ask.job, epoch, {}, from, answer_bytes_max}, call);
    Result<OutputPiece> piece = co_await std::move(reading);
    if (piece && !piece->bytes.empty()) {
      step.text += step.tail.take(epoch, *piece);
      step.more = step.tail.taken() < step.run.output_bytes || std::next(run) != runs.end();
      co_return step;
    }
  }
  step.text += step.tail.take(epoch, step.run);
  step.more = ask.epoch == 0 && std::next(run) != runs.end();
  co_return step;
}

}  // namespace conclave::scheduler
