#include "conclave/advice/plan.hpp"

#include <array>
#include <ranges>
#include <utility>

#include "conclave/base/parse_number.hpp"
#include "conclave/base/text.hpp"

namespace conclave::advice {
namespace {

constexpr std::array<std::string_view, 3> plan_verbs{"keep ", "reclaim for ", "recover "};  // in the order of Plan::Kind

}  // namespace

std::string encode_plan(const Plan& plan) {
  const std::string cluster = to_string(plan.history.cluster);
  std::string text = plan.is_chosen ? "choose " + cluster + " " : "";
  text.append(plan_verbs.at(std::to_underlying(plan.kind))).append(cluster + " " + to_string(plan.history.timeline));
  if (plan.kind == Plan::Kind::recover) text += " " + to_string(plan.index) + " without " + joined(plan.unseen, ",");
  return text;
}

Result<Plan> decode_plan(std::string_view text) {
  std::string_view rest = text;
  const auto take_number = [&] {
    const std::uint64_t number = leading_number(rest);
    rest.remove_prefix(rest.contains(' ') ? rest.find(' ') + 1 : rest.size());
    return number;
  };
  Plan plan{.is_chosen = take_prefix(rest, "choose ")};
  if (plan.is_chosen) take_number();
  for (const Plan::Kind kind : {Plan::Kind::keep, Plan::Kind::reclaim, Plan::Kind::recover})
    if (take_prefix(rest, plan_verbs.at(std::to_underlying(kind)))) plan.kind = kind;
  plan.history = {ClusterId(take_number()), TimelineId(take_number())};
  plan.index = Index(take_number());
  if (take_prefix(rest, "without "))
    for (const auto name : std::views::split(rest, ',')) plan.unseen.emplace_back(std::string_view(name));
  if (encode_plan(plan) != text)
    return fail(Errc::invalid_argument, "the plan of the recovery is malformed; run the command again");
  return plan;
}

}  // namespace conclave::advice
