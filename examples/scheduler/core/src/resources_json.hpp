#pragma once

#include "conclave/base/lenient_json.hpp"
#include "conclave/scheduler_core/spec.hpp"

namespace conclave::scheduler {

inline constexpr std::tuple resources_fields{
    lenient::always("cpu_milli", &Resources::cpu_milli),
    lenient::always("memory_mib", &Resources::memory_mib),
    lenient::always("slots", &Resources::slots),
};

/// Changes only the amounts that the object in the field `name` has.
inline void read_resources(const lenient::Json& json, const char* name, Resources& into) {
  if (const auto found = json.find(name); found != json.end()) into = lenient::record_in(*found, resources_fields, into);
}

}  // namespace conclave::scheduler
