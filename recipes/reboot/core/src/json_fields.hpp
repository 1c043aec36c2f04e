#pragma once

#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

#include "conclave/base/lenient_json.hpp"
#include "conclave/base/result.hpp"
#include "conclave/locksmith_core/run.hpp"

/// Strict reading of JSON that others wrote, with errors that say where.
namespace conclave::locksmith {

using lenient::Json;
using lenient::text_of;

// The parts that both the store and the daemon's disk have.
inline constexpr std::tuple action_fields{
    lenient::always("run", &Action::run),
    lenient::always("action", &Action::name),
    lenient::unless_empty("argument", &Action::argument),
    lenient::unless_empty("service", &Action::service),
};
inline constexpr std::tuple trial_fields{
    lenient::unless_empty("run", &Trial::run),
    lenient::always("began_ms", &Trial::began),
    lenient::unless_empty("ends_ms", &Trial::ends),
    lenient::unless_empty("passed", &Trial::has_passed),
};

/// What does not begin an object is an error that names `what`.
[[nodiscard]] Result<Json> parse_object(std::string_view text, std::string_view what);

/// The fields of one object, at `path` in the whole.
class Fields {
 public:
  Fields(const Json& object, std::string path) : object_(object), path_(std::move(path)) {}

  /// An error unless all fields are among these.
  [[nodiscard]] Result<void> only(std::initializer_list<std::string_view> names) const;
  [[nodiscard]] bool has(std::string_view name) const { return object_.contains(name); }
  [[nodiscard]] const Json& at(std::string_view name) const { return *object_.find(name); }
  [[nodiscard]] Result<std::string> text(std::string_view name, std::size_t bytes_max = 1024) const;
  [[nodiscard]] Result<std::uint64_t> number(std::string_view name, std::uint64_t low, std::uint64_t high) const;
  [[nodiscard]] Result<std::int64_t> integer(std::string_view name) const;
  [[nodiscard]] Result<bool> flag(std::string_view name) const;
  [[nodiscard]] Unexpected wrong(std::string_view name, const std::string& what) const;
  [[nodiscard]] std::string where(std::string_view name) const {
    return path_.empty() ? std::string(name) : path_ + "." + std::string(name);
  }

 private:
  const Json& object_;
  std::string path_;
};

}  // namespace conclave::locksmith
