// A program with its own Asio or Boost.Asio, which has other settings than the library's. No member answers.
#include <utility>  // Boost 1.74 forgets it

#ifdef WITH_BOOST
#include <boost/asio.hpp>
namespace asio = boost::asio;
#else
#include <asio.hpp>
#endif
#include <conclave/client_asio.hpp>
#include <conclave/recipes/asio.hpp>

namespace {

asio::awaitable<void> put_and_wait(conclave::Client& client, asio::io_context& context, bool& refused) {
  asio::steady_timer timer(context, std::chrono::milliseconds(10));
  co_await timer.async_wait(asio::use_awaitable);
  const conclave::Request request = conclave::Write{conclave::PutOp{"greeting", "hello"}, {}};
  const auto answer =
      co_await conclave::async_execute<conclave::PutResult>(client, request, std::chrono::milliseconds(200), asio::use_awaitable);
  refused = !answer && answer.error().certainty() == conclave::Certainty::definite;
  context.stop();
  conclave::recipes::Mutex mutex(client, "never");
  const conclave::recipes::Wait without_limit;
  (void)co_await conclave::recipes::async_lock(mutex, without_limit, asio::use_awaitable);  // pending when the context is destroyed
  refused = false;
}

}  // namespace

int main() {
  auto client = conclave::Client::open({.endpoints = {"127.0.0.1:1"}});
  if (!client) return 1;
  asio::io_context context;
  bool refused = false;
  asio::co_spawn(context, put_and_wait(*client, context, refused), asio::detached);
  context.run();
  return refused ? 0 : 1;
}
