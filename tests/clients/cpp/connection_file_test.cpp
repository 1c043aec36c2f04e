#include "conclave/connection_file.hpp"

#include <sys/stat.h>

#include <fstream>
#include <thread>

#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"

TEST_CASE("a connection file gives the endpoints, TLS and the login, with paths from its own directory") {
  const conclave::test::ScratchDir folder;
  std::ofstream(folder.path() / "c.toml")
      << "\xef\xbb\xbf# shop\r\nendpoints = \"a:1, [::1]:2\"  # two\r\n\r\ncacert='ca#1.pem'\r\n"
         "user = \"ann\"\r\npassword-file = \"/etc/password\"";
  const auto options = conclave::read_connection_file(folder.path() / "c.toml");
  REQUIRE(options);
  CHECK(options->endpoints == std::vector<std::string>{"a:1", "[::1]:2"});
  CHECK(options->tls.value().ca_file == (folder.path() / "ca#1.pem").string());
  CHECK(options->tls.value().cert_file.empty());
  CHECK(options->endpoints_file == (folder.path() / "c.toml").string());
  CHECK(options->user == "ann");
  CHECK(options->password_file == "/etc/password");
}

TEST_CASE("a connection file that is a pipe is read only once") {
  const conclave::test::ScratchDir folder;
  const auto pipe = folder.path() / "pipe";
  REQUIRE(::mkfifo(pipe.c_str(), 0600) == 0);
  const std::jthread writer([&pipe] { std::ofstream(pipe) << "endpoints = 'a:1'"; });
  const auto options = conclave::read_connection_file(pipe);
  REQUIRE(options);
  CHECK(options->endpoints == std::vector<std::string>{"a:1"});
  CHECK(options->endpoints_file.empty());
}

TEST_CASE("no slip in a connection file drops a setting") {
  const conclave::test::ScratchDir folder;
  const auto error_of = [&](const std::string& text) {
    std::ofstream(folder.path() / "c.toml") << text;
    const auto options = conclave::read_connection_file(folder.path() / "c.toml");
    return options ? "accepted" : options.error().context.substr((folder.path() / "c.toml").string().size());
  };
  for (const char* line : {"ca-cert = 'x'", "cacert = x", "cacert 'x'", "cacert = 'x", "cacert = ''", "cacert =", "[tls]",
                           "user = 'a' cacert = 'x'", "endpoints = 'b:2'", R"(cacert = "a\tb")"})
    CHECK(error_of(std::string("endpoints = 'a:1'\n") + line).substr(0, 4) == ":2: ");
  CHECK(error_of("") == ": endpoints is missing");
  CHECK(error_of("endpoints = 'a'").starts_with(": invalid endpoint 'a'"));
  CHECK(error_of("endpoints = 'a:1'\nkey = 'k'") == ": cert and key must be given together");
  CHECK(error_of("endpoints = 'a:1'\nserver-name = 'a'") == ": server-name requires cacert");
  for (const auto& path : {folder.path(), folder.path() / "missing"})
    CHECK(conclave::read_connection_file(path).error().code == conclave::Errc::io_error);
}
