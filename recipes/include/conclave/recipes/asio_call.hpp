#pragma once

#include <functional>
#include <memory>
#include <tuple>
#include <type_traits>
#include <utility>

#include "conclave/asio_operation.hpp"
#include "conclave/recipes/acquired.hpp"
#include "conclave/recipes/wait.hpp"

/// How a member function with a callback becomes one that takes any Asio completion token.
namespace conclave::recipes {

namespace detail {

/// `start(callback, wait)` begins; the callback takes Result<T>, which the handler gets as an Outcome.
template <class T, class Outcome = Result<T>, class Start, class Token>
auto initiate(Start start, Wait wait, Token&& token) {
  auto begin = [start = std::move(start), timeout = wait.timeout](auto done, std::stop_token stop) mutable {
    start(std::move(done), Wait{timeout, std::move(stop)});
  };
  return conclave::detail::initiate<T, Outcome>(std::move(begin), std::move(wait.stop), std::forward<Token>(token));
}

template <class Param>
struct Callback {
  static constexpr bool is = false;
};
template <class T>
struct Callback<std::function<void(Result<T>)>> {
  static constexpr bool is = true;
  using Outcome = Result<T>;
};
template <class T>
struct Callback<std::function<void(Acquired<T>)>> {
  static constexpr bool is = true;
  using Outcome = Acquired<T>;
};

/// Which of the parameters is the callback.
template <class... Params>
constexpr std::size_t callback_at() {
  const bool is[] = {Callback<Params>::is...};
  std::size_t at = 0;
  while (at < sizeof...(Params) && !is[at]) ++at;
  return at;
}

template <class Thing, class... Params, class Done, class... Arguments, std::size_t... Before, std::size_t... After>
void call_with(Thing& thing, void (Thing::*method)(Params...), Done done, std::tuple<Arguments...>& arguments, Wait wait,
               std::index_sequence<Before...>, std::index_sequence<After...>) {
  (thing.*method)(std::get<Before>(std::move(arguments))..., std::move(done),
                  std::get<sizeof...(Before) + After>(std::move(arguments))..., std::move(wait));
}

/// `all` are the arguments without the callback, then the wait, then the token.
template <class Thing, class... Params, class... All, std::size_t... Front>
auto async_call(Thing& thing, void (Thing::*method)(Params...), std::tuple<All...> all, std::index_sequence<Front...>) {
  constexpr std::size_t at = callback_at<Params...>();
  static_assert(at < sizeof...(Params), "the function has no form with a callback");
  static_assert(sizeof...(All) == sizeof...(Params), "all arguments but the callback, the wait, and a completion token");
  using Outcome = typename Callback<std::tuple_element_t<at, std::tuple<Params...>>>::Outcome;
  auto arguments = std::make_tuple(std::get<Front>(std::move(all))...);
  auto start = [&thing, method, arguments = std::move(arguments)](auto done, Wait with) mutable {
    call_with(thing, method, std::move(done), arguments, std::move(with), std::make_index_sequence<at>(),
              std::make_index_sequence<sizeof...(Front) - at>());
  };
  return initiate<typename Outcome::value_type, Outcome>(std::move(start), Wait(std::get<sizeof...(Front)>(std::move(all))),
                     std::get<sizeof...(Front) + 1>(std::move(all)));
}

}  // namespace detail

/// The awaitable form of every member function of a recipe that takes a callback: `arguments` are those of that form without the
/// callback, the Wait included, and last the completion token.
///
///     auto sum = co_await conclave::recipes::async(counter, &conclave::recipes::Counter::add, 5, wait, asio::use_awaitable);
///
/// Completes with what the callback would get, on the token's associated executor. The object must outlive the call, not the
/// operation. Cancelling the operation by the token's slot is the same as the wait's stop token.
template <class Thing, class... Params, class... Arguments>
auto async(Thing& thing, void (Thing::*method)(Params...), Arguments&&... arguments) {
  static_assert(sizeof...(Arguments) >= 2, "a wait and a completion token");
  return detail::async_call(thing, method, std::forward_as_tuple(std::forward<Arguments>(arguments)...),
                            std::make_index_sequence<sizeof...(Arguments) - 2>());
}

}  // namespace conclave::recipes
