#pragma once

#include <string>

#include "conclave/base/result.hpp"

namespace conclave::scheduler {

/// A file of jobs or schedules, in JSON or TOML.
class JobFile {
 public:
  /// A FILE.toml is TOML. Any other file is JSON, and so is "-", standard input.
  [[nodiscard]] static Result<JobFile> read(const std::string& path);

  [[nodiscard]] const std::string& json() const { return is_toml_ ? converted_ : text_; }
  /// Adds the file's name to an error about json(), and the line of the field with which the error begins.
  [[nodiscard]] Error locate(const Error& error) const;

 private:
  std::string name_;
  std::string text_;
  std::string converted_;
  bool is_toml_ = false;
};

}  // namespace conclave::scheduler
