#pragma once

#include <map>
#include <string>

#include "conclave/options/options.hpp"

namespace conclave::app {

/// Copies in memory of the TLS files that are pipes. A pipe can be read only once, but a member loads its certificates for each
/// port and for each probe of its peers.
class PipeCopies {
 public:
  PipeCopies() = default;
  ~PipeCopies();
  PipeCopies(const PipeCopies&) = delete;
  PipeCopies& operator=(const PipeCopies&) = delete;

  /// Replaces the path of each pipe by that of its copy, which is the same in every call. A pipe that cannot be copied keeps its
  /// path, so that the error of loading it names it.
  void use_in(options::Options& options);

 private:
  void use_for(std::string& path);

  std::map<std::string, int> descriptors_;  // by the path of the pipe
};

}  // namespace conclave::app
