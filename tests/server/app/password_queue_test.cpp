#include "password_queue.hpp"

#include <algorithm>
#include <map>

#include "conclave/app/password_worker.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::app;

namespace {

/// A queue whose users all have the password "right", except those whose names begin with "unknown".
class Logins {
 public:
  std::uint64_t add(const std::string& user, const std::string& password, const std::string& address = "10.0.0.1:4000") {
    const std::string verifier = user.starts_with("unknown") ? "" : "right";
    note(queue_.add_check(++tickets_, user + '/' + password, {user, address, verifier, password}, now));
    return tickets_;
  }
  std::uint64_t make(const std::string& password) {
    note(queue_.add_make(++tickets_, password));
    return tickets_;
  }
  void run_one() {
    const PasswordQueue::Job job = queue_.start();
    hashes += job.known_right ? 0 : 1;
    note(queue_.finish(!job.verifier || job.verifier == job.password, job.verifier ? "" : job.password));
  }
  /// How many hashes it takes until the ticket is answered.
  int hashes_until(std::uint64_t ticket) {
    const int before = hashes;
    while (!answers.contains(ticket)) {
      REQUIRE_FALSE(queue_.empty());
      run_one();
    }
    return hashes - before;
  }
  void drain() {
    while (!queue_.empty()) run_one();
  }

  Instant now{};
  int hashes = 0;
  std::map<std::uint64_t, engine::PasswordDone> answers;

 private:
  void note(const PasswordQueue::Answers& given) {
    for (const auto& answer : given) REQUIRE(answers.emplace(answer.token, answer).second);
  }
  PasswordQueue queue_;
  std::uint64_t tickets_ = 0;
};

}  // namespace

TEST_CASE("a password that was checked before is answered at once, right or wrong") {
  Logins logins;
  logins.add("root", "right");
  logins.add("ann", "outdated");
  logins.drain();
  for (int i = 0; i < 300; ++i) logins.add("bo", "guess" + std::to_string(i));
  CHECK(logins.answers.at(logins.add("root", "right")).ok);
  const engine::PasswordDone wrong = logins.answers.at(logins.add("ann", "outdated"));
  CHECK_FALSE(wrong.ok);
  CHECK(wrong.error == Errc::unauthenticated);
}

TEST_CASE("a fleet with one outdated password costs one hash") {
  Logins logins;
  for (int i = 0; i < 1000; ++i) logins.add("ann", "outdated", "10.0.1." + std::to_string(i % 250));
  logins.drain();
  CHECK(logins.hashes == 1);
  CHECK(logins.answers.size() == 1000);
  CHECK(std::ranges::all_of(logins.answers,
                            [](const auto& item) { return !item.second.ok && item.second.error == Errc::unauthenticated; }));
}

TEST_CASE("a first login does not wait for a burst of failing ones from the same address") {
  const int burst = GENERATE(100, 1000);
  const std::string user = GENERATE("ann", "root", "unknown#", "user#");
  CAPTURE(burst, user);
  Logins logins;
  for (int i = 0; i < burst; ++i) logins.add(user.ends_with('#') ? user + std::to_string(i) : user, "guess" + std::to_string(i));
  const std::uint64_t root = logins.add("root", "right");
  CHECK(logins.hashes_until(root) <= 2);
  CHECK(logins.answers.at(root).ok);
  logins.drain();
  CHECK(logins.answers.size() == static_cast<std::size_t>(burst) + 1);
}

TEST_CASE("failing logins that come later do not overtake another user or another host") {
  const std::string user = GENERATE("ann", "root", "unknown#", "user#");
  const bool same_host = user == "ann" || user == "unknown#";
  CAPTURE(user);
  Logins logins;
  const std::uint64_t first = logins.add("bo", "wrong", "[::2]:1");
  const std::uint64_t root = logins.add("root", "right", same_host ? "[::2]:2" : "[::1]:2");
  for (int i = 0; i < 1000; ++i)
    logins.add(user.ends_with('#') ? user + std::to_string(i) : user, "guess" + std::to_string(i), "[::2]:" + std::to_string(i));
  CHECK(logins.hashes_until(root) <= 2);
  CHECK(logins.answers.at(root).ok);
  logins.drain();
  CHECK_FALSE(logins.answers.at(first).ok);
}

TEST_CASE("no login waits forever behind newer ones") {
  Logins logins;
  const std::uint64_t oldest = logins.add("ann", "right");
  for (int i = 0; i < 4; ++i) {
    logins.add("ann", "guess" + std::to_string(i));
    logins.run_one();
  }
  CHECK(logins.answers.contains(oldest));
}

TEST_CASE("immediate answers do not let a client test guesses faster than they are hashed") {
  Logins logins;
  logins.hashes_until(logins.add("root", "right"));
  for (int i = 0; i < 1000; ++i) logins.add("root", "guess" + std::to_string(i), "10.0.0.9:1");
  CHECK(logins.answers.contains(logins.add("root", "right")));
  const std::uint64_t lucky = logins.add("root", "right", "10.0.0.9:2");
  CHECK_FALSE(logins.answers.contains(lucky));
  logins.drain();
  CHECK(logins.answers.at(lucky).ok);
  logins.now += std::chrono::minutes(1);
  CHECK(logins.answers.contains(logins.add("root", "right", "10.0.0.9:3")));
}

TEST_CASE("new verifiers are made in order, also while the queue is full of failing logins") {
  Logins logins;
  for (int i = 0; i < 1000; ++i) logins.add("ann", "guess" + std::to_string(i));
  const std::uint64_t first = logins.make("one");
  const std::uint64_t second = logins.make("two");
  CHECK(logins.hashes_until(first) <= 2);
  CHECK_FALSE(logins.answers.contains(second));
  CHECK(logins.hashes_until(second) <= 2);
  CHECK(logins.answers.at(second).verifier == "two");
}

TEST_CASE("new verifiers have OWASP's cost, and those with the earlier cost still work") {
  const std::string verifier = make_verifier("secret");
  CHECK(verifier.starts_with("scrypt$14$8$5$"));
  CHECK(is_password_of(verifier, "secret"));
  const std::string earlier =
      "scrypt$14$8$1$000102030405060708090a0b0c0d0e0f$"
      "5a465cf606a3397acd296ee8ae4f0cf0c53469adbfd4cdb7118f0308af49a779";
  CHECK(is_password_of(earlier, "secret"));
  CHECK_FALSE(is_password_of(earlier, "other"));
}
