#include "conclave/prompt_results.hpp"

#include <utility>

namespace conclave {
namespace {
thread_local bool wants_prompt_results = false;
}  // namespace

PromptResults::PromptResults(bool are_wanted) : before_(std::exchange(wants_prompt_results, are_wanted)) {}
PromptResults::~PromptResults() { wants_prompt_results = before_; }
bool PromptResults::are_wanted() { return wants_prompt_results; }

}  // namespace conclave
