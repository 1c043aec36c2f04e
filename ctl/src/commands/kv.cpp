#include <cstdio>
#include <iterator>
#include <memory>
#include <sstream>

#include "commands.hpp"
#include "conclave/base/guard_text.hpp"
#include "conclave/base/prefix.hpp"
#include "conclave/command_line/output.hpp"
#include "conclave/program/input.hpp"
#include "diagnosis.hpp"
#include "paged_delete.hpp"
#include "past_events.hpp"
#include "print.hpp"
#include "range_json.hpp"
#include "recipe_keys.hpp"
#include "txn_input.hpp"

namespace conclave::ctl {
namespace {

struct Conditions {
  bool if_absent = false;
  std::optional<std::string> if_value;
  std::optional<std::uint64_t> if_revision;
  std::vector<std::string> guards;

  [[nodiscard]] std::vector<Compare> compares(const std::string& key) const {
    std::vector<Compare> list;
    if (if_absent) list.push_back(Compare::missing(key));
    if (if_value) list.push_back(Compare::value_is(key, *if_value));
    if (if_revision) list.push_back(Compare::mod_revision_is(key, Revision(*if_revision)));
    return list;
  }
};

void add_conditions(CLI::App& app, Conditions& conditions, bool absent) {
  if (absent) app.add_flag("--if-absent", conditions.if_absent, "Write only if the key does not exist; otherwise exit with code 3");
  app.add_option("--if-value", conditions.if_value, "Write only if the key has this value; otherwise exit with code 3");
  app.add_option("--if-revision", conditions.if_revision,
                 "Write only if the key was last modified at this revision; otherwise exit with code 3");
  app.add_option("--guard", conditions.guards,
                 "Write only while the lock with this guard is held; otherwise exit with code 3. A guard is "
                 "the value of CONCLAVE_GUARD, unchanged. May be repeated")
      ->type_name("GUARD")
      ->expected(1)
      ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
}

Result<std::vector<Guard>> parse_guards(const std::vector<std::string>& texts) {
  std::vector<Guard> guards;
  for (const std::string& text : texts) {
    auto guard = parse_guard(text);
    if (!guard) return fail(guard.error());
    guards.push_back(std::move(*guard));
  }
  return guards;
}

int condition_failed(const std::string& key) {
  std::fprintf(stderr, "conclavectl: the condition on key '%s' is false; nothing was changed (definite)\n", key.c_str());
  return exit_condition;
}

// --- put
// ----------------------------------------------------------------------------------------------------------------------------------

struct PutFlags {
  std::string key;
  std::optional<std::string> value;
  std::uint64_t lease = 0;
  bool previous = false, ignore_value = false, ignore_lease = false, sequence = false;
  Conditions conditions;
};

int print_put(Session& session, const Answer<PutResult>& answer) {
  if (session.json()) return print_answer(answer), exit_ok;
  std::puts(answer.key.empty() ? "OK" : ("OK " + answer.key).c_str());
  if (answer.previous) print_kv(*answer.previous);
  return exit_ok;
}

int run_put(Session& session, const PutFlags& flags) {
  PutOp op;
  op.key = flags.key;
  if (flags.value) {
    op.value = *flags.value;
  } else if (!flags.ignore_value) {
    auto input = program::read_input("-", value_bytes_max);
    if (!input) return report(input.error());
    // `put KEY $UNSET` looks like this.
    if (input->empty()) return usage_error("no VALUE was given, and standard input is empty; to store an empty value, pass \"\"");
    op.value = std::move(*input);
  }
  op.lease = LeaseId(flags.lease);
  op.want_previous = flags.previous;
  op.ignore_value = flags.ignore_value;
  op.ignore_lease = flags.ignore_lease;
  op.sequence = flags.sequence;
  auto guards = parse_guards(flags.conditions.guards);
  if (!guards) return report(guards.error());
  const auto compares = flags.conditions.compares(flags.key);
  if (compares.empty()) {
    const auto answer =
        answer_as<PutResult>(session.client().submit(Write{std::move(op), std::move(*guards)}, session.timeout()).get());
    return answer ? print_put(session, *answer) : report(answer.error());
  }
  const auto answer = session.client().txn(Txn{compares, {std::move(op)}, {}}, session.call(std::move(*guards)));
  if (!answer) return report(answer.error());
  if (!answer->succeeded) return condition_failed(flags.key);
  return print_put(session, {std::get<PutResult>(answer->results.front().body), answer->header});
}

// --- get
// ----------------------------------------------------------------------------------------------------------------------------------

struct GetFlags {
  std::string key, range_end, consistency = "linearizable", sort_by = "key", order = "ascend";
  bool prefix = false, from_key = false, keys_only = false, count_only = false, value_only = false, raw = false, exists = false;
  std::uint64_t limit = 0, revision = 0, min_mod = 0, max_mod = 0, min_create = 0, max_create = 0;
  std::string at;  ///< a time
};

SortTarget sort_target(const std::string& name) {
  if (name == "version") return SortTarget::version;
  if (name == "create") return SortTarget::create;
  if (name == "modify") return SortTarget::mod;
  return name == "value" ? SortTarget::value : SortTarget::key;
}

/// What is left of a selection from `next` on.
Keys rest_of(const Keys& keys, const std::string& next) {
  if (keys.kind == Keys::Kind::range) return Keys::range(next, keys.end);
  if (keys.kind == Keys::Kind::from) return Keys::from(next);
  const std::string end = end_of_prefix(keys.begin);
  return end.empty() ? Keys::from(next) : Keys::range(next, end);
}

void print_range(const Session& session, const GetFlags& flags, const Answer<RangeResult>& answer) {
  if (session.json()) return print_range_json(answer);
  if (flags.count_only) return static_cast<void>(std::printf("%llu\n", static_cast<unsigned long long>(answer.count)));
  if (!flags.raw) return print_plain(answer, flags.value_only, flags.keys_only);
  for (const KeyValue& kv : answer.kvs) command_line::write_output(kv.value);
}

int run_get(Session& session, const GetFlags& flags) {
  RangeOp op;
  op.keys = select_keys(flags.key, flags.range_end, flags.prefix, flags.from_key);
  op.at = Revision(flags.revision);
  if (!flags.at.empty()) {
    const auto then = revision_at(session, flags.at);
    if (!then) return report(with_impaired_members(session, then.error()));
    op.at = *then;
  }
  op.limit = flags.limit;
  op.keys_only = flags.keys_only;
  op.count_only = flags.count_only;
  op.sort_target = sort_target(flags.sort_by);
  op.sort_order = flags.order == "descend" ? SortOrder::descending : SortOrder::ascending;
  op.min_mod = Revision(flags.min_mod);
  op.max_mod = Revision(flags.max_mod);
  op.min_create = Revision(flags.min_create);
  op.max_create = Revision(flags.max_create);
  GetOptions options;
  options.consistency = flags.consistency == "serializable" ? Consistency::serializable : Consistency::linearizable;
  auto answer = session.client().range(op, options, session.call());
  // A large answer comes in pages, all of them at the revision of the first.
  const bool in_pages = op.sort_target == SortTarget::key && op.sort_order == SortOrder::ascending && !op.count_only;
  while (answer && answer->more && in_pages && !answer->next_key.empty() &&
         (flags.limit == 0 || answer->kvs.size() < flags.limit)) {
    RangeOp page = op;
    page.at = op.at.is_zero() ? answer->header.revision : op.at;
    page.keys = rest_of(op.keys, answer->next_key);
    if (flags.limit != 0) page.limit = flags.limit - answer->kvs.size();
    auto next = session.client().range(page, options, session.call());
    if (!next) return report(with_impaired_members(session, next.error()));
    std::move(next->kvs.begin(), next->kvs.end(), std::back_inserter(answer->kvs));
    answer->more = next->more;
    answer->next_key = next->next_key;
  }
  if (!answer) return report(with_impaired_members(session, answer.error()));
  print_range(session, flags, *answer);
  const bool found = flags.count_only ? answer->count > 0 : !answer->kvs.empty();
  if (found || !flags.exists) return exit_ok;
  std::fputs("conclavectl: key not found\n", stderr);
  return exit_condition;
}

// --- del
// ----------------------------------------------------------------------------------------------------------------------------------

struct DelFlags {
  std::string key, range_end;
  bool prefix = false, from_key = false, all = false, previous = false;
  Conditions conditions;
};

int print_del(Session& session, const Answer<DeleteResult>& answer) {
  if (session.json()) return print_answer(answer), exit_ok;
  std::printf("%llu\n", static_cast<unsigned long long>(answer.deleted));
  for (const KeyValue& kv : answer.previous) print_kv(kv);
  return exit_ok;
}

/// Deletes all `ranges` in one transaction. Nothing if a condition is false.
Result<std::optional<Answer<DeleteResult>>> delete_ranges(Session& session, const DelFlags& flags, const std::vector<Keys>& ranges,
                                                          const std::vector<Guard>& guards) {
  Txn txn{flags.conditions.compares(flags.key), {}, {}};
  if (txn.compares.empty() && ranges.size() == 1)
    return session.client().erase(ranges.front(), flags.previous, session.call(guards));
  for (const Keys& range : ranges) txn.then(DeleteOp{range, flags.previous});
  auto answer = session.client().txn(std::move(txn), session.call(guards));
  if (!answer) return fail(answer.error());
  if (!answer->succeeded) return std::nullopt;
  Answer<DeleteResult> all{{}, answer->header};
  for (OpResult& result : answer->results) {
    auto& erased = std::get<DeleteResult>(result.body);
    all.deleted += erased.deleted;
    std::ranges::move(erased.previous, std::back_inserter(all.previous));
  }
  return all;
}

int run_del(Session& session, const DelFlags& flags) {
  const auto guards = parse_guards(flags.conditions.guards);
  if (!guards) return report(guards.error());
  // An empty key is what an unset variable gives.
  if (flags.key.empty() && !flags.all) return usage_error("KEY is missing or empty; to delete every key, run `del --all`");
  const Keys keys = select_keys(flags.key, flags.range_end, flags.prefix || flags.all, flags.from_key);
  const auto spared = spared_prefixes(session, keys);
  if (!spared) return report(spared.error());
  const std::vector<Keys> ranges = recipe_keys::without_prefixes(keys, *spared);
  auto answer = delete_ranges(session, flags, ranges, *guards);
  const bool may_page = keys.kind != Keys::Kind::single && flags.conditions.compares(flags.key).empty();
  if (may_page && !answer && answer.error().code == Errc::too_large)
    answer = delete_in_pages(session, keys, ranges, {flags.previous, *guards});
  else if (answer && *answer)
    advise_undo_if_large(keys, **answer);
  if (!answer) return report(answer.error());
  if (!*answer) return condition_failed(flags.key);
  for (const std::string& prefix : *spared) {
    const auto left = session.client().range({.keys = Keys::prefix(prefix), .limit = 1, .keys_only = true}, {}, session.call());
    if (!left || !left->kvs.empty()) note_spared(prefix);
  }
  return print_del(session, **answer);
}

// --- txn
// ----------------------------------------------------------------------------------------------------------------------------------

int run_txn(Session& session, const std::vector<std::string>& guard_texts) {
  auto guards = parse_guards(guard_texts);
  if (!guards) return report(guards.error());
  const auto input = program::read_input("-", 4 * value_bytes_max);  // an escape spells a byte in four
  if (!input) return report(input.error());
  std::istringstream lines(*input);
  auto txn = read_txn(lines);
  if (!txn) return report(txn.error());
  const auto answer = session.client().txn(std::move(*txn), session.call(std::move(*guards)));
  if (!answer) return report(answer.error());
  if (session.json()) return print_answer(*answer), exit_ok;
  print_plain(*answer);
  return exit_ok;
}

}  // namespace

Result<Guard> parse_guard(const std::string& text) {
  const auto guard = parse_guard_text(text);
  if (!guard) return fail(Errc::invalid_argument, "invalid guard '" + text + "': " + guard.error().context);
  return Guard{guard->lease, guard->key, guard->create_revision};
}

void add_put(CLI::App& app, Run& run) {
  auto flags = std::make_shared<PutFlags>();
  CLI::App* put = add_verb(app, run, "put", "Set the value of a key", flags, run_put);
  put->add_option("KEY", flags->key, "Key to set")->required();
  put->add_option("VALUE", flags->value, "New value (default: read from standard input, which must not be empty)");
  put->add_option("--lease", flags->lease, "Attach the key to the lease with this ID");
  put->add_flag("--prev-kv", flags->previous, "Also print the previous key and value");
  put->add_flag("--ignore-value", flags->ignore_value, "Keep the key's current value");
  put->add_flag("--ignore-lease", flags->ignore_lease, "Keep the key's current lease");
  put->add_flag("--sequence", flags->sequence, "Append a unique, increasing suffix to KEY and print the resulting key");
  add_conditions(*put, flags->conditions, true);
}

void add_get(CLI::App& app, Run& run) {
  auto flags = std::make_shared<GetFlags>();
  CLI::App* get = add_verb(app, run, "get", "Print a key or a range of keys", flags, run_get);
  get->add_option("KEY", flags->key, "Key, or start of the key range")->required();
  get->add_option("END,--range-end", flags->range_end, "End of the key range (exclusive); may be given as --range-end END");
  get->add_flag("--prefix", flags->prefix, "Select all keys that start with KEY");
  get->add_flag("--from-key", flags->from_key, "Select all keys greater than or equal to KEY");
  get->add_option("--limit", flags->limit, "Maximum number of keys to print (default: no limit)");
  get->add_option("--rev", flags->revision, "Read at this revision (default: the latest)");
  get->add_option("--at", flags->at, "Read as of this time: an age such as 10m, or a time such as 2026-03-01T12:30:05Z")
      ->excludes(get->get_option("--rev"));
  get->add_flag("--keys-only", flags->keys_only, "Print only the keys");
  get->add_flag("--count-only", flags->count_only, "Print only the number of keys");
  get->add_flag("--print-value-only", flags->value_only, "Print only the values");
  get->add_flag("--raw", flags->raw, "Print only the values, byte for byte, without a trailing newline")
      ->excludes(get->get_option("--keys-only"), get->get_option("--count-only"));
  get->add_flag("--exists", flags->exists, "Exit with code 3, not 0, if no key is found");
  get->add_option("--consistency", flags->consistency,
                  "Read consistency: linearizable (l, default), or serializable (s), which needs no quorum but may be stale")
      ->transform(CLI::CheckedTransformer(std::map<std::string, std::string>{
          {"l", "linearizable"}, {"s", "serializable"}, {"linearizable", "linearizable"}, {"serializable", "serializable"}}));
  get->add_option("--sort-by", flags->sort_by, "Sort by key (default), version, create, modify or value")
      ->check(CLI::IsMember({"key", "version", "create", "modify", "value"}));
  get->add_option("--order", flags->order, "Sort order: ascend (default) or descend")->check(CLI::IsMember({"ascend", "descend"}));
  get->add_option("--min-mod-rev", flags->min_mod, "Print only keys last modified at this revision or later");
  get->add_option("--max-mod-rev", flags->max_mod, "Print only keys last modified at this revision or earlier");
  get->add_option("--min-create-rev", flags->min_create, "Print only keys created at this revision or later");
  get->add_option("--max-create-rev", flags->max_create, "Print only keys created at this revision or earlier");
}

void add_del(CLI::App& app, Run& run) {
  auto flags = std::make_shared<DelFlags>();
  CLI::App* del = add_verb(app, run, "del", "Delete a key or a range of keys and print the number deleted", flags, run_del);
  del->footer("Locks, queues and the other keys under /conclave/ are deleted only if KEY begins with /conclave.");
  CLI::Option* key = del->add_option("KEY", flags->key, "Key, or start of the key range");
  CLI::Option* end = del->add_option("END,--range-end", flags->range_end, "End of the key range (exclusive); may be given as --range-end END");
  del->add_flag("--prefix", flags->prefix,
                "Select all keys that start with KEY; if the server refuses so many, they are deleted in batches, not atomically");
  CLI::Option* from_key = del->add_flag("--from-key", flags->from_key, "Select all keys greater than or equal to KEY");
  del->add_flag("--all", flags->all, "Select every key outside /conclave/")->excludes(key)->excludes(end)->excludes(from_key);
  del->add_flag("--prev-kv", flags->previous, "Also print the deleted keys and values");
  add_conditions(*del, flags->conditions, false);
}

void add_txn(CLI::App& app, Run& run) {
  auto guards = std::make_shared<std::vector<std::string>>();
  CLI::App* txn = add_verb(app, run, "txn", "Run a transaction read from standard input", guards, run_txn);
  txn->footer(
      "Input: comparisons, a blank line, operations to run if all are true, a blank line, operations to run otherwise.\n"
      "  comparisons: mod(\"k\") = \"3\"   also create, version, value, lease, exists; =, !=, <, >\n"
      "  operations:  put k v [--lease=N]   get k [END] [--prefix] [--limit=N]   del k [END] [--prefix]\n"
      "The line 'else' may replace the second blank line. It must, if no operation comes before it.\n"
      "It prints SUCCESS or FAILURE for the branch that ran, and exits with 0 after either.");
  txn->add_option("--guard", *guards,
                  "Run only while the lock with this guard is held; otherwise exit with code 3. A guard is "
                  "the value of CONCLAVE_GUARD, unchanged. May be repeated")
      ->expected(1)
      ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
}

}  // namespace conclave::ctl
