#include <charconv>
#include <cstdio>
#include <span>

#include "orders/enumeration.hpp"

namespace conclave::sim::orders {
namespace {

constexpr const char* usage =
    "usage: conclave-sim-orders [--depth N] [--variants N] [--seed N] [--examples N] [ORDER...]\n"
    "Without ORDER, runs every order of up to --depth events (3) in each way to start, and the orders of past faults.\n"
    "With ORDER, such as kubeadm+backup:stop,wipe,return, runs it and prints the members' logs. With --depth too, runs\n"
    "every order that begins with it. tests/simulation/orders/order.hpp describes the starts and the events.\n"
    "--variants: how many events of an order may be stop-first, wipe-all, restore-one or cut (1).\n"
    "--examples: how many orders are printed for each broken rule (5).\n";

constexpr std::array past_faults{
    "members+backup:restore,return",                    // old machines served beside a restored cluster
    "kubeadm+backup:wipe",                              // the first member founded an empty cluster over its backup
    "kubeadm:stop,wipe,return",                         // and served on when its peers called
    "members+backup:roll-back",                         // members served behind their backup
    "members:stop,recover,grow,reuse",                  // the recovery of an unrelated cluster stopped production
    "members:cut,restore,return",                       // two sides met, and both served on
    "kubeadm:restore,roll-back,return",                 // likewise, when the only machine that they shared got its old disk back
    "kubeadm:stop,recover,grow,roll-back",              // a member that had been the only voter led the same timeline again
    "kubeadm:wipe,stop,restore-one",                    // an earlier alarm made a restore look like a drill
    "kubeadm+backup:restore,wipe-all,return",           // a peer's other cluster counted as leave to found over the backup
    "kubeadm+backup:stop,wipe,return,roll-back",        // a follower's word spared two members the look at the backup
    "kubeadm:restore,restore,restore,return",           // the doctor's default gave up a restore
    "members+backup:grow,return,grow,drill",            // a removed member took a drill for a successor, and production believed it
    "lone+backup:restore,return,roll-back",             // rolled-back members waited beside newer voters that had the log
    "short-members+backup:grow,wipe-all,recover,wipe",  // a former sole voter could not rejoin
    "kubeadm:restore,grow,wipe",                        // the doctor waited for a member that would never join
    "kubeadm:wipe,restore,roll-back,return",            // and did not see that two clusters competed for one machine
    "lone+backup:roll-back,cut,wipe",                   // an empty cluster served beside peers that waited with closed data
    "kubeadm+backup:grow,return,grow,drill",            // the side that was given up knew nobody of the other, and got no advice
    "initial-cluster+backup:restore-one,grow,return,drill",  // its last member accepted the order, and then refused it
};

struct Options {
  Bounds bounds;
  std::size_t seed = 1;
  std::size_t examples = 5;
  std::vector<Order> orders;
};

std::optional<Options> parse_options(std::span<char*> words) {
  Options options;
  const std::map<std::string_view, std::size_t*> numbers{{"--depth", &options.bounds.depth},
                                                         {"--variants", &options.bounds.variants},
                                                         {"--seed", &options.seed},
                                                         {"--examples", &options.examples}};
  for (std::size_t i = 0; i < words.size(); ++i) {
    if (const auto order = parse_order(words[i])) {
      options.orders.push_back(*order);
      continue;
    }
    const auto number = numbers.find(words[i]);
    if (number == numbers.end() || ++i == words.size()) return std::nullopt;
    const std::string_view text = words[i];
    const auto read = std::from_chars(text.begin(), text.end(), *number->second);
    if (read.ec != std::errc() || read.ptr != text.end()) return std::nullopt;
  }
  if (options.orders.empty() && options.bounds.depth == 0) options.bounds.depth = 3;
  return options;
}

bool run_orders(const Options& options) {
  Enumeration enumeration({.seed = options.seed, .prints_logs = options.bounds.depth == 0});
  for (const Order& order : options.orders) enumeration.run(order, options.bounds);
  if (options.orders.empty()) {
    for (std::size_t start = 0; start < start_names.size(); ++start)
      for (const bool has_backup : {false, true}) enumeration.run({static_cast<Start>(start), has_backup}, options.bounds);
    for (const char* name : past_faults) enumeration.run(parse_order(name).value(), {});
  }
  return enumeration.print_summary(options.examples);
}

}  // namespace
}  // namespace conclave::sim::orders

int main(int argc, char** argv) {
  // A child must neither repeat its parent's output nor lose its own.
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  const auto options = conclave::sim::orders::parse_options({argv + 1, argv + argc});
  if (options) return conclave::sim::orders::run_orders(*options) ? 0 : 1;
  std::fputs(conclave::sim::orders::usage, stderr);
  return 2;
}
