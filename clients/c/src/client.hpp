#pragma once

#include <chrono>
#include <memory>
#include <optional>

#include "arguments.hpp"
#include "conclave/c/client.h"
#include "conclave/c/reply.h"
#include "conclave/client.hpp"
#include "errors.hpp"
#include "handles.hpp"
#include "tags.hpp"

struct conclave_client {
  conclave_client(conclave::Client opened, std::chrono::milliseconds timeout)
      : handles(std::make_shared<conclave::c::Handles>(this)), request_timeout(timeout), client(std::move(opened)) {}

  conclave::ForkDetector forks;
  std::shared_ptr<conclave::c::Handles> handles;
  std::chrono::milliseconds request_timeout;
  conclave::Client client;  ///< last, so that it goes first: its callbacks use the rest
};

namespace conclave::c {

/// What conclave_stop_bind gave to this thread.
[[nodiscard]] std::stop_token& bound_stop();

/// Why a call may not be made here and now: in a forked child, or, if it is `blocking`, in a callback.
[[nodiscard]] std::optional<Error> refusal(const conclave_client* client, bool blocking);

/// The answer as the program gets it. An outcome that this version keeps no answer of is an error, as in answer_as().
[[nodiscard]] Result<std::unique_ptr<conclave_reply>> reply_of(Result<Reply> reply);

/// Sends a request and waits for the answer. What was wrong with the arguments is told instead.
conclave_code ask(conclave_client* client, const Arguments& in, Request request, std::optional<std::chrono::milliseconds> timeout,
                  conclave_reply** reply, conclave_error* error);
/// Sends a request and returns; `done` is called later.
conclave_code ask_async(conclave_client* client, Arguments& in, Request request, std::optional<std::chrono::milliseconds> timeout,
                        conclave_reply_callback done, void* user);

/// Both forms of an operation: `make` turns its arguments into the request.
template <class Make>
conclave_code blocking(conclave_client* client, std::int64_t timeout_ms, conclave_reply** reply, conclave_error* error, Make make) {
  return guarded(error, [&] {
    Arguments in;
    Request request = make(in);
    const auto timeout = in.timeout(timeout_ms);
    return ask(client, in, std::move(request), timeout, reply, error);
  });
}
template <class Make>
conclave_code starting(conclave_client* client, std::int64_t timeout_ms, conclave_reply_callback done, void* user, Make make) {
  return guarded(nullptr, [&] {
    Arguments in;
    Request request = make(in);
    const auto timeout = in.timeout(timeout_ms);
    return ask_async(client, in, std::move(request), timeout, done, user);
  });
}

}  // namespace conclave::c
