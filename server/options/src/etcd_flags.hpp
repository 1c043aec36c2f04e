#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace conclave::options {

/// One option of the server of etcd 3.4, 3.5 or 3.6, and what `conclaved --as-etcd` does with it.
struct EtcdFlag {
  enum class Treatment : std::uint8_t {
    copied,      ///< its value becomes that of the option `counterpart`
    translated,  ///< etcd_translation.cpp or etcd_addresses.cpp has a rule for it
    ignored,     ///< with a warning
    refused,     ///< because ignoring it would weaken security or lose data
  };

  std::string_view name;  ///< without dashes, and without the prefix "experimental-"
  Treatment treatment = Treatment::ignored;
  bool is_switch = false;
  std::string_view counterpart{};  ///< conclaved's option, without dashes; may be empty
  std::string_view reason{};       ///< why it is ignored or refused, or has no counterpart
  std::string_view native{};       ///< the value that describes what conclave does anyway, and needs no warning or error
};

[[nodiscard]] std::span<const EtcdFlag> etcd_flags();
/// Also finds "experimental-NAME", as options are called before they become stable. Null if etcd has no such option.
[[nodiscard]] const EtcdFlag* find_etcd_flag(std::string_view name);

}  // namespace conclave::options
