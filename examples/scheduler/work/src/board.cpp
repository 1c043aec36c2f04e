#include "conclave/scheduler/board.hpp"

#include "conclave/base/parse_number.hpp"
#include "conclave/recipes_core/place.hpp"
#include "reads.hpp"

namespace conclave::scheduler {

using namespace recipes::core;

namespace {

constexpr int submit_tries_max = 8;

/// Why a submission was refused, as far as it can still be seen.
Task<Result<bool>> explain_refusal(Store& store, Keys keys, Submission submission, Call call) {
  for (const Spec& spec : submission.specs) {
    auto reading = row_at(store, keys.spec(spec.id), call);
    Result<std::optional<KeyValue>> row = co_await std::move(reading);
    if (!row) co_return fail(std::move(row.error()));
    if (*row) co_return fail(Errc::already_exists, "id: job '" + spec.id + "' already exists; choose another id");
    for (const std::string& name : spec.after) {
      auto looking = row_at(store, keys.spec(name), call);
      Result<std::optional<KeyValue>> other = co_await std::move(looking);
      if (!other) co_return fail(std::move(other.error()));
      bool own = false;
      for (const Spec& sibling : submission.specs) own = own || sibling.id == name;
      if (!*other && !own) co_return fail(Errc::key_not_found, "after: job '" + name + "' not found");
    }
  }
  co_return true;
}

}  // namespace

Task<Result<Board::Submitted>> Board::submit(HubPtr hub, Keys keys, Submission submission, Call call) {
  if (const auto good = check(submission); !good) co_return fail(good.error());
  const std::uint64_t digest = digest_of(submission);
  Store& store = hub->store();
  for (Spec& spec : submission.specs)
    if (spec.id.empty()) spec.id = made_up_name(store);
  Submitted submitted;
  for (const Spec& spec : submission.specs) submitted.specs.push_back(spec.id);
  for (int tries = 0; tries < submit_tries_max; ++tries) {
    Write write = scheduler::submit(keys, submission, digest, store.wall_millis());
    auto asking = execute(store, std::move(write), call);
    Result<Reply> reply = co_await std::move(asking);
    if (!reply) co_return fail(std::move(reply.error()));
    if (txn_succeeded(*reply).value_or(false)) co_return submitted;
    if (!submission.idempotency_key.empty()) {
      auto reading = row_at(store, keys.idempotency(submission.idempotency_key), call);
      Result<std::optional<KeyValue>> row = co_await std::move(reading);
      if (!row) co_return fail(std::move(row.error()));
      const auto before = *row ? submitted_from_json((*row)->value) : std::nullopt;
      if (before && before->digest != digest)
        co_return fail(Errc::already_exists, "idempotency_key: already used for a different submission");
      if (before) {
        submitted.specs = before->specs;
        submitted.is_new = false;
        co_return submitted;
      }
    }
    auto explaining = explain_refusal(store, keys, submission, call);
    Result<bool> explained = co_await std::move(explaining);
    if (!explained) co_return fail(std::move(explained.error()));
  }
  co_return fail(Errc::overloaded, "the submission keeps conflicting with concurrent changes; try again");
}

Task<Result<Picture>> Board::look(HubPtr hub, Keys keys, Call call) {
  auto reading = rows_under(hub->store(), keys.directory(), std::move(call));
  Result<std::vector<KeyValue>> rows = co_await std::move(reading);
  if (!rows) co_return fail(std::move(rows.error()));
  Picture picture;
  for (const KeyValue& kv : *rows) picture.apply(keys, kv.key, Row{kv.value, kv.create_revision, kv.mod_revision, kv.lease});
  co_return picture;
}

Task<Result<Board::Shown>> Board::show(HubPtr hub, Keys keys, std::string name, Call call) {
  Store& store = hub->store();
  const std::string spec_name(spec_of(name));
  auto reading = row_at(store, keys.spec(spec_name), call);
  Result<std::optional<KeyValue>> row = co_await std::move(reading);
  if (!row) co_return fail(std::move(row.error()));
  Shown shown;
  if (*row)
    if (auto spec = spec_from_json((*row)->value)) shown.spec = std::move(*spec);
  if (!*row) co_return fail(Errc::key_not_found, "job '" + name + "' not found");
  const bool is_whole_array = shown.spec.count != 0 && name == spec_name;
  std::vector<KeyValue> jobs;
  if (is_whole_array) {
    auto listing = rows_under(store, keys.job(name + "."), call);
    Result<std::vector<KeyValue>> all = co_await std::move(listing);
    if (!all) co_return fail(std::move(all.error()));
    jobs = std::move(*all);
  } else {
    auto looking = row_at(store, keys.job(name), call);
    Result<std::optional<KeyValue>> one = co_await std::move(looking);
    if (!one) co_return fail(std::move(one.error()));
    if (*one) jobs.push_back(std::move(**one));
  }
  for (const KeyValue& kv : jobs)
    if (const auto record = job_from_json(kv.value))
      shown.jobs[kv.key.substr(keys.job("").size())] = Job{*record, kv.create_revision, kv.mod_revision};
  // What thousands of runs told is not shown at once.
  if (shown.jobs.size() > shown_with_runs_max) co_return shown;
  const std::string runs_prefix = is_whole_array ? keys.runs() + name + "." : keys.runs(name);
  auto telling = rows_under(store, runs_prefix, call);
  Result<std::vector<KeyValue>> runs = co_await std::move(telling);
  if (!runs) co_return fail(std::move(runs.error()));
  for (const KeyValue& kv : *runs) {
    const std::string_view path = std::string_view(kv.key).substr(keys.runs().size());
    const auto slash = path.find('/');
    const auto epoch = parse_whole_number<std::uint64_t>(path.substr(slash + 1));
    const auto run = run_from_json(kv.value);
    if (run && slash != std::string_view::npos && epoch) shown.runs[std::string(path.substr(0, slash))][*epoch] = *run;
  }
  if (shown.jobs.empty()) co_return fail(Errc::key_not_found, "job '" + name + "' not found");
  co_return shown;
}

}  // namespace conclave::scheduler
