#include <atomic>
#include <fstream>
#include <mutex>

#include "cluster.hpp"
#include "conclave/test/catch.hpp"

/// Users of real members, through the C++ client.
using namespace conclave;
using namespace conclave::test;
using std::chrono::seconds;

namespace {

void write_password(const std::filesystem::path& path, const std::string& password) {
  const std::filesystem::path fresh = path.string() + ".new";
  std::ofstream(fresh) << password << '\n';
  std::filesystem::rename(fresh, path);  // nobody reads half of one
}

Client client_as(const Cluster& cluster, const std::string& user, const std::filesystem::path& password_file) {
  ClientOptions options;
  options.endpoints = cluster.endpoint_list();
  options.request_timeout = seconds(20);
  options.user = user;
  options.password_file = password_file.string();
  auto client = Client::open(std::move(options));
  REQUIRE(client.has_value());
  return std::move(*client);
}

void change(Client& client, AccessChange what) {
  const auto done = client.access_change(std::move(what));
  INFO((done ? std::string() : done.error().message()));
  REQUIRE(done.has_value());
}

/// root and ann with their passwords, ann with all keys that begin with `prefix`. The first change waits for the rules of new
/// members.
void make_users(Client& admin, const std::string& prefix) {
  REQUIRE(await(seconds(30), [&] {
    const auto added = admin.access_change({AccessChange::RoleAdd{"load"}});
    return added || added.error().code == Errc::already_exists;
  }));
  change(admin, {AccessChange::UserAdd{"root", "of root"}});
  change(admin, {AccessChange::UserGrant{"root", "root"}});
  change(admin, {AccessChange::RoleGrant{"load", {Keys::prefix(prefix), Permission::read_write}}});
  change(admin, {AccessChange::UserAdd{"ann", "first"}});
  change(admin, {AccessChange::UserGrant{"ann", "load"}});
}

/// One put after the other, until it is told to end. Errors are kept.
class Writer {
 public:
  Writer(Client& client, std::string key) : client_(client), key_(std::move(key)) { next(); }
  ~Writer() {
    ending_ = true;
    (void)await(seconds(30), [this] { return ended_.load(); });
  }
  Writer(const Writer&) = delete;
  Writer& operator=(const Writer&) = delete;
  [[nodiscard]] std::uint64_t done() const { return done_; }
  [[nodiscard]] std::string errors() const {
    const std::lock_guard lock(mutex_);
    return errors_;
  }

 private:
  void next() {
    client_.execute(Write{PutOp{key_, std::to_string(done_)}, {}}, std::nullopt, [this](const Result<Reply>& reply) {
      if (reply) {
        ++done_;
      } else {
        const std::lock_guard lock(mutex_);
        errors_ += reply.error().message() + "\n";
      }
      if (reply && !ending_) return next();
      ended_ = true;
    });
  }
  Client& client_;
  std::string key_;
  mutable std::mutex mutex_;
  std::string errors_;
  std::atomic<std::uint64_t> done_{0};
  std::atomic<bool> ending_{false};
  std::atomic<bool> ended_{false};
};

}  // namespace

TEST_CASE("access control goes on and off and a password changes under load, and whoever may go on sees no error") {
  Cluster cluster(3);
  cluster.await_leader();
  const auto root_file = cluster.directory() / "root.password";
  const auto ann_file = cluster.directory() / "ann.password";
  write_password(root_file, "of root");
  write_password(ann_file, "first");
  Client root = client_as(cluster, "root", root_file);
  make_users(root, "load/");

  std::vector<Client> clients;
  for (int i = 0; i < 4; ++i) clients.push_back(client_as(cluster, "ann", ann_file));
  std::atomic<std::uint64_t> seen{0};
  std::atomic<bool> watch_ended{false};
  const Watch watch = clients[0].watch({Keys::prefix("load/")}, [&](const WatchNotice& notice) {
    if (const auto* events = std::get_if<WatchEvents>(&notice)) seen += events->events.size();
    if (std::holds_alternative<WatchEnded>(notice)) watch_ended = true;
  });
  const auto lease = clients[1].lease(seconds(5));
  REQUIRE(lease.has_value());
  std::vector<std::unique_ptr<Writer>> writers;
  for (std::size_t i = 0; i < clients.size(); ++i)
    writers.push_back(std::make_unique<Writer>(clients[i], "load/" + std::to_string(i)));
  const auto go_on = [&](const char* after) {
    INFO(after);
    std::vector<std::uint64_t> before;
    for (const auto& writer : writers) before.push_back(writer->done());
    const std::uint64_t seen_before = seen;
    CHECK(await(seconds(30), [&] {
      bool all = seen > seen_before;
      for (std::size_t i = 0; i < writers.size(); ++i)
        all = all && (writers[i]->done() > before[i] + 20 || !writers[i]->errors().empty());
      return all;
    }));
    for (const auto& writer : writers) CHECK(writer->errors().empty());
  };

  go_on("the beginning");
  Client nobody = cluster.client(seconds(5));
  REQUIRE(nobody.put("load/nobody", "1").has_value());
  change(root, {AccessChange::Enable{}});
  go_on("enable");
  const auto refused = nobody.put("load/nobody", "2");
  REQUIRE_FALSE(refused.has_value());
  CHECK(refused.error().code == Errc::unauthenticated);
  CHECK(clients[0].put("elsewhere", "1").error().code == Errc::permission_denied);

  write_password(ann_file, "second");
  change(root, {AccessChange::UserPassword{"ann", "second"}});
  go_on("a new password");
  cluster.kill(cluster.await_leader());
  go_on("the end of the leader");
  change(root, {AccessChange::Disable{}});
  go_on("disable");
  CHECK(nobody.put("load/nobody", "3").has_value());
  CHECK_FALSE(watch_ended);
  CHECK(lease->state() == LeaseState::alive);
  writers.clear();
}

TEST_CASE("a wrong password is the error of the first call, and says nothing of the password") {
  Cluster cluster(1);
  const auto file = cluster.directory() / "password";
  write_password(file, "of root");
  Client root = client_as(cluster, "root", file);
  make_users(root, "a");
  change(root, {AccessChange::Enable{}});
  const auto wrong = cluster.directory() / "wrong";
  write_password(wrong, "Passwort!");
  Client ann = client_as(cluster, "ann", wrong);
  const auto put = ann.put("a", "1");
  REQUIRE_FALSE(put.has_value());
  CHECK(put.error().code == Errc::unauthenticated);
  CHECK(put.error().message().find("Passwort") == std::string::npos);
  write_password(wrong, "first");
  CHECK(ann.put("a", "1").has_value());  // the file is read again
  CHECK(cluster.log_of(0).find("Passwort") == std::string::npos);
}
