#pragma once

namespace conclave::http {

/// What a server does with each of its connections, whatever is spoken there.
class AnyConnection {
 public:
  virtual ~AnyConnection() = default;
  /// Looks at the deadlines.
  virtual void sweep() = 0;
  /// Closes if nothing is going on; otherwise after what is.
  virtual void stop() = 0;
  virtual void close() = 0;
};

}  // namespace conclave::http
