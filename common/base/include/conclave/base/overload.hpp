#pragma once

namespace conclave {

/// Makes one visitor for std::visit of several lambdas.
template <class... Cases>
struct Overload : Cases... {
  using Cases::operator()...;
};
// clang does not deduce this by itself yet.
template <class... Cases>
Overload(Cases...) -> Overload<Cases...>;

}  // namespace conclave
