#include "conclave/scheduler_core/asks.hpp"

#include <algorithm>

#include "conclave/scheduler_core/keys.hpp"
#include "lenient.hpp"

namespace conclave::scheduler {

std::string to_json(const FileAsk& ask) {
  return lenient::text_of({{"job", ask.job}, {"epoch", ask.epoch}, {"file", ask.file}, {"from", ask.from}, {"most", ask.most}});
}

std::optional<FileAsk> ask_from_json(std::string_view text) {
  const auto json = lenient::object_from(text);
  if (!json) return std::nullopt;
  FileAsk ask;
  lenient::read(*json, "job", ask.job);
  lenient::read(*json, "epoch", ask.epoch);
  lenient::read(*json, "file", ask.file);
  lenient::read(*json, "from", ask.from);
  lenient::read(*json, "most", ask.most);
  ask.most = std::min(ask.most, answer_bytes_max);
  // Both become parts of a path.
  if (!check_word("job", ask.job) || ask.file.find('\0') != std::string::npos) return std::nullopt;
  return ask;
}

std::string answer_text(const Result<OutputPiece>& answer) {
  if (!answer) return lenient::text_of({{"error", answer.error().context}}) + "\n";
  return lenient::text_of({{"from", answer->from}, {"total", answer->total}}) + "\n" + answer->bytes;
}

Result<OutputPiece> answer_from(std::string_view text) {
  const auto line = text.find('\n');
  const auto json = lenient::object_from(text.substr(0, line));
  if (!json || line == std::string_view::npos) return fail(Errc::malformed, "malformed response from the agent");
  std::string error;
  lenient::read(*json, "error", error);
  if (!error.empty()) return fail(Errc::key_not_found, error);
  OutputPiece piece;
  lenient::read(*json, "from", piece.from);
  lenient::read(*json, "total", piece.total);
  piece.bytes = text.substr(line + 1);
  return piece;
}

}  // namespace conclave::scheduler
