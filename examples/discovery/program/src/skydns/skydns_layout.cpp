#include "skydns_layout.hpp"

#include "conclave/protocol/v2_nodes.hpp"
#include "skydns_record.hpp"

namespace conclave::discovery {
namespace {

namespace v2 = gateway::v2;

Txn mend_key(const SkydnsCopy& copy) {
  if (!copy.wanted) return copy.there ? Txn().then(DeleteOp{Keys::one(copy.key)}) : Txn();
  if (copy.there && copy.there->lease == copy.lease && is_same_for_skydns(copy.there->value, *copy.wanted)) return {};
  return Txn().then(PutOp{copy.key, *copy.wanted, copy.lease});
}

void add_directories(const std::string& path, Txn& txn) {
  for (auto end = path.find('/', 1); end != std::string::npos; end = path.find('/', end + 1)) {
    const v2::Node directory{path.substr(0, end), true, {}};
    const std::string key = v2::node_key(directory.path);
    txn.then(Txn().when(Compare::missing(key)).then(PutOp{key, v2::encode_node(directory)}));
  }
}

Txn mend_node(const SkydnsCopy& copy) {
  const v2::Node node{copy.key.substr(v2::node_key("").size()), false, copy.wanted.value_or("")};
  const auto before = copy.there ? v2::decode_node(node.path, copy.there->value, copy.there->mod_revision.value()) : std::nullopt;
  const bool is_right = copy.wanted ? before && is_same_for_skydns(before->value, node.value) : !copy.there;
  if (is_right) return {};
  Txn txn;
  // Of several mirrors only one tells of the change.
  txn.when(copy.there ? Compare::mod_revision_is(copy.key, copy.there->mod_revision) : Compare::missing(copy.key));
  txn.then(PutOp{v2::event_key(), v2::encode_event({copy.wanted ? v2::Action::set : v2::Action::erase, node, before})});
  if (!copy.wanted) return txn.then(DeleteOp{Keys::one(copy.key)});
  add_directories(node.path, txn);
  return txn.then(PutOp{copy.key, v2::encode_node(node)});
}

}  // namespace

SkydnsLayout skydns_for_v3(const std::string& root) { return {root, mend_key}; }

SkydnsLayout skydns_for_v2(const std::string& root) { return {v2::node_key(root.starts_with('/') ? root : "/" + root), mend_node}; }

}  // namespace conclave::discovery
