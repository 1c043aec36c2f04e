#pragma once

#include <string>
#include <utility>

namespace conclave::test {

/// What a checker found. `why` names the rule and what broke it; empty if it holds. Every checker decides: none may give up.
struct Verdict {
  enum class Kind { holds, violated };
  Kind kind = Kind::holds;
  std::string why;

  [[nodiscard]] static Verdict violated(std::string why) { return {Kind::violated, std::move(why)}; }
  [[nodiscard]] bool holds() const { return kind == Kind::holds; }
  [[nodiscard]] bool is_violated() const { return kind == Kind::violated; }
};

}  // namespace conclave::test
