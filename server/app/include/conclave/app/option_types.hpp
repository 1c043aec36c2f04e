#pragma once

#include "conclave/options/options.hpp"

namespace conclave::app {

using options::InitialMember;
using options::LogFormat;
using options::Options;
using options::Parsed;
using options::StartMode;
using options::TlsPaths;

}  // namespace conclave::app
