#pragma once

#include <cstdint>
#include <vector>

#include "conclave/base/lineage.hpp"
#include "conclave/base/result.hpp"

namespace conclave::client {

/// A timeline that is not known yet matches every timeline of its cluster.
[[nodiscard]] bool is_same_timeline(const Lineage& one, const Lineage& other);

/// The timeline that a client uses, and those that it has left. The rule is in docs/concepts/timelines.md. The Go and JavaScript
/// clients implement it too, and all three are tested with tests/clients/timelines.txt.
class Timelines {
 public:
  enum class Relation : std::uint8_t {
    own,
    successor,  ///< recovered from the client's cluster: one answer is enough
    earlier,    ///< never used again
    unproven,   ///< restored or unrelated: it counts only if it has taken over most endpoints
  };

  /// If `expected` is zero, the first cluster that answers is the client's own.
  explicit Timelines(ClusterId expected) : own_{.cluster = expected} {}

  /// Adds what a member of the client's own timeline knows about it.
  void learn(const Lineage& own);
  void move_to(const Lineage& next);

  [[nodiscard]] const Lineage& own() const { return own_; }
  [[nodiscard]] Relation relation_of(const Lineage& other) const;
  /// Says how the cluster at `endpoint` differs from the client's own.
  [[nodiscard]] Error mismatch(const std::string& endpoint, const Lineage& other) const;

 private:
  Lineage own_;
  std::vector<Lineage> left_;
  std::vector<Lineage> replaced_;  ///< those of left_ after which the client has used a restored or recovered cluster
};

}  // namespace conclave::client
