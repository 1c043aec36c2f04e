#include <sys/wait.h>
#include <unistd.h>
#include <algorithm>
#include <charconv>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "campaign/campaign.hpp"
#include "campaign/rare_branches.hpp"
#include "core/runner.hpp"
#include "core/swarm.hpp"
#include "scenarios.hpp"

namespace {

using namespace conclave;
using namespace conclave::sim;

struct Options {
  std::uint64_t seeds = 20;
  std::optional<std::uint64_t> first;
  std::string world = "all";
  bool verbose = false;
  bool until_failure = false;
  bool once = false;
  bool hashes = false;
  std::uint64_t tail = 0;
  std::optional<seconds> campaign;
  std::size_t jobs = usable_processors();
  RunOptions run;
};

/// A source of nondeterminism shows in many seeds of its world, so a campaign runs only one seed in so many twice.
constexpr std::uint64_t determinism_sample = 32;

constexpr std::string_view usage =
    "usage: conclave-sim [--seeds N | --for SECONDS [--jobs N]] [--first S] [--duration SECONDS] [--members M] [--world NAME|all] [--verbose] [--tail NOTES] "
    "[--until-failure] [--once] [--hashes]\n"
    "Runs N seeds from S on, each twice, in every simulated world; prints what fails and exits with 1.\n"
    "--for runs seeds for that long, from a new first seed unless --first names one. It uses all processors unless --jobs says otherwise,\n"
    "gives each world equal time, runs only a sample of the seeds twice, and reports the rare branches that it never reached.\n"
    "--until-failure ends with the first seed that fails. --once saves the second run, which checks determinism.\n"
    "--hashes runs each seed once and prints the hash of its trace, which stays the same if a change keeps the behaviour.\n"
    "--tail prints that many notes of the trace before a failure; --verbose says what each world is like.\n";

std::nullopt_t refuse(const std::string& why) {
  std::fprintf(stderr, "conclave-sim: %s\n", why.c_str());
  return std::nullopt;
}

std::optional<Options> parse(int argc, char** argv) {
  Options options;
  const auto has = [&](std::string_view option) { return std::find(argv + 1, argv + argc, option) != argv + argc; };
  if (has("--help")) return std::nullopt;
  if (has("--for") ? has("--seeds") : has("--jobs")) return refuse("--for excludes --seeds, and --jobs needs --for");
  for (int i = 1; i < argc; ++i) {
    const std::string_view word = argv[i];
    if (word == "--verbose" || word == "--until-failure" || word == "--once") {
      (word == "--verbose" ? options.verbose : word == "--once" ? options.once : options.until_failure) = true;
      continue;
    }
    if (word == "--hashes") {
      options.hashes = options.once = true;
      continue;
    }
    if (i + 1 >= argc) return refuse(std::string(word) + " is unknown or lacks its value");
    const std::string_view value = argv[++i];
    const std::string given = std::string(word) + " " + std::string(value);
    std::uint64_t number = 0;
    const auto [end, error] = std::from_chars(value.begin(), value.end(), number);
    if (word != "--world" && (error != std::errc() || end != value.end())) return refuse(given + ": expected a whole number");
    if (word == "--seeds")
      options.seeds = number;
    else if (word == "--first")
      options.first = number;
    else if (word == "--for" && number > 0)
      options.campaign = seconds(number);
    else if (word == "--jobs" && number >= 1 && number <= 1024)
      options.jobs = number;
    else if (word == "--duration")
      options.run.duration = seconds(number);
    else if (word == "--members" && number >= 1 && number <= 5)
      options.run.members = number;
    else if (word == "--tail")
      options.tail = number;
    else if (word == "--world")
      options.world = value;
    else
      return refuse(given + ": the option is unknown, or the number is out of range");
  }
  if (options.world != "all" && std::ranges::count(scenarios(), options.world, &NamedScenario::name) == 0)
    return refuse("there is no world " + options.world);
  return options;
}

std::string repro(const Options& options, std::string_view world, std::uint64_t seed) {
  std::string line = "conclave-sim --world " + std::string(world) + " --seeds 1 --first " + std::to_string(seed) + " --duration " +
                     std::to_string(std::chrono::duration_cast<seconds>(options.run.duration).count());
  if (options.run.members) line += " --members " + std::to_string(*options.run.members);
  return line;
}

/// A broken invariant aborts the process: say whose it was before it ends.
std::string abort_text;
void on_abort(int) {
  char line[64];
  const World* const world = running_world();
  const int size = std::snprintf(line, sizeof line, "an assertion fails at step %llu\n  repeat: ",
                                 world == nullptr ? 0ULL : static_cast<unsigned long long>(world->steps()));
  (void)!write(STDOUT_FILENO, line, static_cast<std::size_t>(size));
  (void)!write(STDOUT_FILENO, abort_text.data(), abort_text.size());
  _exit(1);
}

bool run(const Options& options, const NamedScenario& scenario, std::uint64_t seed) {
  abort_text = repro(options, scenario.name, seed) + "\n";
  if (options.verbose) {
    World world(seed);
    Prng draws = world.stream(1);
    std::printf("%s %llu: %s\n", scenario.name.data(), static_cast<unsigned long long>(seed),
                draw_swarm(draws, options.run.members).describe().c_str());
  }
  std::optional<std::string> violation;
  if (options.once || (options.campaign && seed % determinism_sample != 0)) {
    const Outcome outcome = run_once(scenario.run, seed, options.run);
    if (options.hashes) std::puts((std::string(scenario.name) + " " + std::to_string(seed) + " " + std::to_string(outcome.hash)).c_str());
    if (!outcome.violation) return true;
    violation = outcome.violation;
  }
  auto failure = check_seed(scenario.run, seed, options.run);
  if (!failure && violation) failure = "seed " + std::to_string(seed) + " fails in one run and passes in the next: " + *violation;
  if (!failure) return true;
  std::printf("%s: %s\n  repeat: %s", scenario.name.data(), failure->c_str(), abort_text.c_str());
  if (options.tail > 0) {
    const std::uint64_t notes = run_once(scenario.run, seed, options.run).hashes.size();
    const Window window{notes - std::min(notes, options.tail), notes};
    for (const auto& note : run_once(scenario.run, seed, options.run, window).texts) std::printf("    %s\n", note.c_str());
  }
  return false;
}

void print_rare_branches() {
  std::puts("\n   reached  rare branch");
  const auto counts = rare_branch_counts();
  for (const auto& [name, count] : counts)
    if (count > 0) std::printf("%10llu  %s\n", static_cast<unsigned long long>(count), name.data());
  for (const auto& [name, count] : counts)
    if (count == 0) std::printf("%10s  %s\n", "NEVER", name.data());
}

WorldTotals run_for_time(const Options& options, const std::vector<NamedScenario>& worlds, std::uint64_t first) {
  Campaign campaign;
  campaign.worlds = worlds.size();
  campaign.first_seed = first;
  campaign.length = *options.campaign;
  campaign.jobs = options.jobs;
  campaign.seed_time_max = std::max(campaign.seed_time_max, 30 * std::chrono::ceil<seconds>(options.run.duration));
  campaign.until_failure = options.until_failure;
  campaign.run_seed = [&](std::size_t world, std::uint64_t seed) { return run(options, worlds[world], seed); };
  campaign.on_crash = [&](std::size_t world, std::uint64_t seed, int status) {
    const char* const why = WIFEXITED(status)             ? "a check has stopped its process"
                            : WTERMSIG(status) == SIGPROF ? "it does not end"
                                                          : strsignal(WTERMSIG(status));
    std::printf("%s: seed %llu fails: %s\n  repeat: %s\n", worlds[world].name.data(), static_cast<unsigned long long>(seed), why,
                repro(options, worlds[world].name, seed).c_str());
  };
  const std::vector<WorldTotals> totals = run_campaign(campaign);
  WorldTotals sum;
  std::puts("world            seeds  failures  processor seconds");
  for (std::size_t world = 0; world < worlds.size(); ++world) {
    const WorldTotals& one = totals[world];
    std::printf("%-12s %9llu %9llu %18.1f\n", worlds[world].name.data(), static_cast<unsigned long long>(one.seeds),
                static_cast<unsigned long long>(one.failures), std::chrono::duration<double>(one.processor_time).count());
    sum.seeds += one.seeds;
    sum.failures += one.failures;
  }
  print_rare_branches();
  return sum;
}

WorldTotals run_seeds(const Options& options, const std::vector<NamedScenario>& worlds, std::uint64_t first) {
  WorldTotals sum;
  while (sum.seeds < options.seeds) {
    const std::uint64_t seed = first + sum.seeds++;
    for (const NamedScenario& world : worlds) {
      if (!run(options, world, seed)) ++sum.failures;
      if (sum.failures > 0 && options.until_failure) return sum;
    }
  }
  return sum;
}

}  // namespace

int main(int argc, char** argv) {
  const auto options = parse(argc, argv);
  if (!options) {
    std::fputs(usage.data(), stderr);
    std::fputs("The worlds:", stderr);
    for (const auto& scenario : scenarios()) std::fprintf(stderr, " %s", scenario.name.data());
    std::fputs("\n", stderr);
    return 2;
  }
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  std::signal(SIGABRT, on_abort);
  const std::uint64_t first = options->first.value_or(options->campaign ? std::random_device()() : 1);
  std::vector<NamedScenario> worlds = scenarios();
  std::erase_if(worlds, [&](const NamedScenario& world) { return options->world != "all" && options->world != world.name; });
  const WorldTotals sum = options->campaign ? run_for_time(*options, worlds, first) : run_seeds(*options, worlds, first);
  std::printf("%llu seeds from %llu: %llu failures\n", static_cast<unsigned long long>(sum.seeds),
              static_cast<unsigned long long>(first), static_cast<unsigned long long>(sum.failures));
  return sum.failures == 0 ? 0 : 1;
}
