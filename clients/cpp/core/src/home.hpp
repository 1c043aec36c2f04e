#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "conclave/client/request.hpp"
#include "conclave/client/types.hpp"

namespace conclave::client {

/// A user's namespace (`home` in the API): a prefix that is added to every key of a request and removed from every key of a
/// response, so that programs do not see it and no request reaches beyond it. An empty prefix changes nothing.
class Home {
 public:
  void move_to(std::string prefix);

  void put_before(Request& request) const;
  void put_before(WatchOptions& options) const;
  void put_before(TurnOptions& options) const;
  void take_off(Reply& reply) const;
  void take_off(std::vector<Event>& events) const;

 private:
  void enter(std::string& key) const;
  void enter(Keys& keys) const;
  void enter(Txn& txn) const;
  void enter(Op& op) const;
  void enter(std::vector<Guard>& guards) const;
  [[nodiscard]] bool holds(std::string_view key) const { return key.starts_with(prefix_); }
  void leave(std::string& key) const;
  void leave(std::vector<KeyValue>& kvs) const;
  void leave(RangeResult& result) const;
  void leave(PutResult& result) const;
  void leave(DeleteResult& result) const;
  void leave(TxnResult& result) const;
  void leave(LeaseInfo& info) const;

  std::string prefix_;
  std::string end_;  // the first key after it; empty: none
};

}  // namespace conclave::client
