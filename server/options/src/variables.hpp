#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "conclave/base/result.hpp"
#include "conclave/command_line/settings.hpp"
#include "etcd_arguments.hpp"

namespace conclave::options {

inline constexpr const char* variable_prefix = "CONCLAVED_";

/// The CONCLAVED_* variables of an environment, which is a list of NAME=VALUE. There is one for each option of the table, --config
/// and --as-etcd. Line ends after a value are dropped, and an empty value counts as unset.
class Variables {
 public:
  explicit Variables(std::span<const std::string> environment);

  /// The value of the variable with this whole name, if it sets an option.
  [[nodiscard]] std::optional<std::string> find(const std::string& name) const;
  /// Whether CONCLAVED_AS_ETCD is on. Fails if it is neither on nor off.
  [[nodiscard]] Result<bool> as_etcd() const;
  /// One for each variable that sets no option. They never quote a value, which may be a secret.
  [[nodiscard]] const std::vector<std::string>& warnings() const { return warnings_; }

  /// For --as-etcd: adds the options that neither a flag nor one of etcd's variables has set, and returns their origins. Fails for
  /// an option that etcd has under the same name, because the two differ in their values.
  [[nodiscard]] Result<command_line::Settings> add_to(EtcdArguments& arguments) const;

 private:
  std::map<std::string, std::string> values_;  // by the variable's name
  std::vector<std::string> warnings_;
};

/// Puts before `message` the variables, and a line of a file, that have set the flags which it names.
[[nodiscard]] std::string with_origins(const command_line::Settings& origins, const std::string& message);

}  // namespace conclave::options
