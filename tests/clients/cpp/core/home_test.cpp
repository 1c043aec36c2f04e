#include "home.hpp"

#include "conclave/test/catch.hpp"

/// The keys of users that have a namespace (`home`).
using namespace conclave;
using conclave::client::Home;

namespace {

Home home_at(const std::string& prefix) {
  Home home;
  home.move_to(prefix);
  return home;
}

Keys sent(const std::string& prefix, const Keys& keys) {
  WatchOptions options;
  options.keys = keys;
  home_at(prefix).put_before(options);
  return options.keys;
}

}  // namespace

TEST_CASE("keys with open ends stay within the namespace") {
  CHECK(sent("team/", Keys::one("a")) == Keys::one("team/a"));
  CHECK(sent("team/", Keys::all()) == Keys::prefix("team/"));
  CHECK(sent("team/", Keys::range("a", "b")) == Keys::range("team/a", "team/b"));
  CHECK(sent("team/", Keys::from("a")) == Keys::range("team/a", "team0"));
  CHECK(sent("t\xff\xff", Keys::from("")) == Keys::range("t\xff\xff", "u"));
  CHECK(sent("\xff", Keys::from("a")) == Keys::from("\xff"
                                                    "a"));
  CHECK(sent("", Keys::from("a")) == Keys::from("a"));
}

TEST_CASE("an empty key gets no namespace prefix") { CHECK(sent("team/", Keys::one("")) == Keys::one("")); }

TEST_CASE("every key of a transaction gets the prefix, at any depth, and so do guards") {
  Txn inner;
  inner.when(Compare::exists("c")).then(DeleteOp{Keys::prefix("d")});
  Txn outer;
  outer.when(Compare::value_is("a", "v")).then(PutOp{"b", "v"}).otherwise(std::move(inner));
  Request request = Write{std::move(outer), {{LeaseId(1), "lock", Revision(2)}}};
  home_at("h/").put_before(request);
  const auto& write = std::get<Write>(request);
  const auto& txn = std::get<Txn>(write.body);
  CHECK(write.guards.front().key == "h/lock");
  CHECK(txn.compares.front().keys == Keys::one("h/a"));
  CHECK(std::get<PutOp>(txn.success.front().body).key == "h/b");
  const auto& nested = std::get<Txn>(txn.failure.front().body);
  CHECK(nested.compares.front().keys == Keys::one("h/c"));
  CHECK(std::get<DeleteOp>(nested.success.front().body).keys == Keys::prefix("h/d"));
}

TEST_CASE("responses have their keys without the prefix") {
  const Home home = home_at("h/");
  TxnResult txn;
  txn.results.push_back({RangeResult{{{"h/a", "v"}}, 2, true, "h/b"}});
  txn.results.push_back({DeleteResult{1, {{"h/c", "v"}}}});
  Reply reply{{}, std::move(txn)};
  home.take_off(reply);
  const auto& results = std::get<TxnResult>(reply.body).results;
  CHECK(std::get<RangeResult>(results[0].body).kvs.front().key == "a");
  CHECK(std::get<RangeResult>(results[0].body).next_key == "b");
  CHECK(std::get<DeleteResult>(results[1].body).previous.front().key == "c");

  Reply lease{{}, LeaseInfo{LeaseId(1), {}, {}, {}, {}, false, 2, {"h/a", "elsewhere"}}};
  home.take_off(lease);
  CHECK(std::get<LeaseInfo>(lease.body).keys == std::vector<std::string>{"a"});
}
