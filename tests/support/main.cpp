#if __has_include(<catch2/catch_session.hpp>)
#include <catch2/catch_session.hpp>
#else
#define CATCH_CONFIG_RUNNER
#include <catch2/catch.hpp>
#endif

#include <cstdlib>

int main(int argc, char** argv) {
  Catch::Session session;
  if (const int status = session.applyCommandLine(argc, argv); status != 0) return status;
  // ./dev release repeats a failed test with the same seed.
  if (const char* seed = std::getenv("CONCLAVE_SEED"))
    session.configData().rngSeed = static_cast<unsigned>(std::strtoul(seed, nullptr, 10));
  return session.run();
}
