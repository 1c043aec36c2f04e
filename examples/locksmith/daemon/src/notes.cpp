#include "notes.hpp"

#include <fstream>
#include <nlohmann/json.hpp>
#include <utility>

#include "conclave/program/atomic_file.hpp"
#include "conclave/program/connection.hpp"

namespace conclave::locksmith::daemon {
namespace {

Notes read_notes(const std::filesystem::path& path) {
  using Commands = std::vector<std::string>;
  try {
    const auto json = nlohmann::json::parse(std::ifstream(path));
    Notes notes{json.at("needed_since_ms").get<WallMillis>(), json.at("sentinel_at_drain_ms").get<WallMillis>()};
    notes.sentinel_renewed_in = json.at("sentinel_renewed_in").get<std::string>();
    if (json.contains("passed_before_drain")) notes.passed_before_drain = json.at("passed_before_drain").get<Commands>();
    notes.broken_by_drain = json.at("broken_by_drain").get<Commands>();
    notes.drained_in = json.value("drained_in", "");
    notes.needed_in = json.value("needed_in", "");
    return notes;
  } catch (const std::exception&) {
    return {};
  }
}

std::string notes_text(const Notes& notes) {
  nlohmann::json json{{"needed_since_ms", notes.needed_since},
                      {"sentinel_at_drain_ms", notes.sentinel_at_drain},
                      {"sentinel_renewed_in", notes.sentinel_renewed_in},
                      {"needed_in", notes.needed_in},
                      {"drained_in", notes.drained_in},
                      {"broken_by_drain", notes.broken_by_drain}};
  if (notes.passed_before_drain) json["passed_before_drain"] = *notes.passed_before_drain;
  return json.dump(2, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
}

}  // namespace

NotesFile::NotesFile(std::filesystem::path path) : path_(std::move(path)), notes_(read_notes(path_)) {}

Notes NotesFile::get() const {
  const std::scoped_lock lock(mutex_);
  return notes_;
}

Notes NotesFile::update(const std::function<void(Notes&)>& change) {
  const std::scoped_lock lock(mutex_);
  const Notes before = notes_;
  change(notes_);
  if (notes_ == before) return notes_;
  // Commands may contain secrets.
  if (const auto written = program::write_atomically(path_, notes_text(notes_), {.mode = 0600}); !written)
    program::print_error("locksmithd", written.error().context);
  return notes_;
}

}  // namespace conclave::locksmith::daemon
