// Returns 7 while a global client is open: at once, or with an argument after one call.
#include <conclave/client.hpp>
#include <optional>

namespace {
std::optional<conclave::Client> client;
}

int main(int count, char** /*words*/) {
  auto opened = conclave::Client::open();
  if (!opened) return 1;
  client = std::move(*opened);
  return count > 1 && !client->get("mailer/report") ? 2 : 7;
}
