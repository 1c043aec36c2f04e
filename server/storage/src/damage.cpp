#include "conclave/storage/damage.hpp"

#include <chrono>
#include <sstream>

#include "conclave/storage/replacement.hpp"
#include "disk_watch.hpp"
#include "file.hpp"

namespace conclave::storage {

std::int64_t ScrubRecord::now() {
  return std::chrono::floor<milliseconds>(std::chrono::system_clock::now().time_since_epoch()).count();
}

ScrubRecord ScrubRecord::read(const std::filesystem::path& directory) {
  ScrubRecord record;
  std::istringstream text(read_file(directory / scrub_record_name).value_or(""));
  std::int64_t millis = 0;
  for (std::string kind; text >> kind >> millis;) {
    if (millis < 0 || millis > now()) continue;  // it would put off the next pass
    if (kind == "pass") record.last_pass = millis;
    if (kind == "mend") record.mends.push_back(millis);
    if (kind == "rejoin") record.rejoins.push_back(millis);
  }
  record.forget_old();
  return record;
}

void ScrubRecord::write(const std::filesystem::path& directory) const {
  std::string text = "pass " + std::to_string(last_pass) + "\n";
  for (const std::int64_t millis : mends) text += "mend " + std::to_string(millis) + "\n";
  for (const std::int64_t millis : rejoins) text += "rejoin " + std::to_string(millis) + "\n";
  static_cast<void>(write_file_atomically(directory / scrub_record_name, text));
}

bool ScrubRecord::forget_old() {
  // A case that a wrong clock has dated far in the future would keep the alarm up until then.
  const auto is_old = [at = now()](std::int64_t millis) {
    return std::chrono::abs(milliseconds(at - millis)) > std::chrono::days(1);
  };
  return std::erase_if(mends, is_old) + std::erase_if(rejoins, is_old) != 0;
}

bool looks_like_data_directory(const std::filesystem::path& directory) {
  int parts = 0;
  for (const char* name : {"IDENTITY", "MARK", "log", "db/WiredTiger"}) parts += is_there(directory / name).value_or(false) ? 1 : 0;
  return parts >= 3;
}

bool has_room_for_second_copy(const std::filesystem::path& directory) {
  std::error_code code;
  const std::filesystem::space_info disk = std::filesystem::space(directory, code);
  const DiskMarks marks;
  return code ||
         !divide_disk({disk.capacity, disk.available, disk_usage(directory), 0, marks.soft_bytes, marks.hard_bytes}, {}).low;
}

Result<void> give_up_damaged_data(const std::filesystem::path& directory, const std::string& damage, bool keep) {
  // The move of this file is what makes the change atomic.
  if (const auto identity = File::open(directory / "IDENTITY", File::Mode::write); !identity) return fail(identity.error());
  ScrubRecord record = ScrubRecord::read(directory);
  record.rejoins.push_back(ScrubRecord::now());
  record.write(directory);
  // Only the last damaged copy is kept. What that had set aside for other reasons stays.
  if (const auto earlier = directory / set_aside_name; is_there(earlier / damaged_mark_name).value_or(false)) {
    std::error_code ignored;
    for (const char* name : {"db", "log"}) std::filesystem::remove_all(earlier / name, ignored);
  }
  if (!keep) return discard_data(directory);
  if (auto moved = set_data_aside(directory); !moved) return moved;
  return write_file_atomically(directory / set_aside_name / damaged_mark_name, damage + "\n");
}

}  // namespace conclave::storage
