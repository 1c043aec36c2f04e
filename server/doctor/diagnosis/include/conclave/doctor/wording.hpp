#pragma once

#include <span>
#include <string>

#include "conclave/doctor/diagnosis.hpp"

/// The sentences of a diagnosis, for operators and logs. No decision reads them.
namespace conclave::doctor {

/// `findings` are those of `diagnosis`, or were concluded from it.
[[nodiscard]] std::string text_of(std::span<const Finding> findings, const Diagnosis& diagnosis);
[[nodiscard]] inline std::string problem_text(const Diagnosis& diagnosis) { return text_of(diagnosis.findings, diagnosis); }

/// Empty: nothing is lost.
[[nodiscard]] std::string text_of(std::span<const Loss> losses);
/// All that the step of `diagnosis` loses.
[[nodiscard]] std::string loss_text(const Diagnosis& diagnosis);
/// What a recovery from `copy` would lose that one from `newest` would not.
[[nodiscard]] std::string loss_by_choosing(const StateCopy& copy, const StateCopy& newest);

}  // namespace conclave::doctor
