#include "conclave/recipes/own/run.hpp"

#include <unistd.h>

namespace conclave::recipes {

Base::Base(std::shared_ptr<ClientLoop> port) : loop(std::move(port)) {
  hub = std::static_pointer_cast<core::Hub>(loop->attachment([](ClientLoop& of) {
    auto made = std::make_shared<core::Hub>(of);
    of.post([&of, shared = made.get()] {
      of.delay_close([shared] {
        shared->begin_close();
        return shared->delays_close();
      });
      of.on_close([shared] { shared->close(); });
    });
    return made;
  }));
}

std::string default_owner() {
  char host[256] = "";
  if (gethostname(host, sizeof host - 1) != 0) host[0] = '\0';
  return std::string(host) + ":" + std::to_string(getpid());
}

}  // namespace conclave::recipes
