#pragma once

namespace conclave {

/// For the library's own adapters, such as the blocking calls. While one exists, the operations that its thread starts give their
/// results to code that never blocks. Such a result does not queue behind a callback of the program that is blocked.
class PromptResults {
 public:
  explicit PromptResults(bool are_wanted = true);
  ~PromptResults();
  PromptResults(const PromptResults&) = delete;
  PromptResults& operator=(const PromptResults&) = delete;

  /// What the innermost one of this thread was made with. False if there is none.
  [[nodiscard]] static bool are_wanted();

 private:
  bool before_;
};

}  // namespace conclave
