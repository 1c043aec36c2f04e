#include "instance_list.hpp"

#include "conclave/recipes_core/discovery.hpp"

namespace conclave::gateway::served {
namespace {

std::string encode_instance(const core::ServiceRecord& record) {
  api::Instance instance;
  instance.set_address(record.address);
  instance.set_port(record.port);
  instance.set_weight(count32(record.weight));
  instance.set_version(record.version);
  instance.mutable_tags()->Add(record.tags.begin(), record.tags.end());
  instance.mutable_meta()->insert(record.meta.begin(), record.meta.end());
  instance.set_state(static_cast<api::Instance::State>(record.state));
  return instance.SerializeAsString();
}

}  // namespace

void InstanceList::apply(const core::MirrorChange& change) {
  for (const core::KeyChange& step : change.keys) {
    encoded_.erase(step.key.substr(directory_.size()));
    if (!step.after) continue;
    for (const core::Instance& instance : core::instances_in(core::KeyMap(std::vector{*step.after}), directory_))
      encoded_.emplace(instance.id, encode_instance(instance.record));
  }
}

std::unique_ptr<api::Instances> InstanceList::message() const {
  auto all = std::make_unique<api::Instances>();
  for (const auto& [id, bytes] : encoded_) {
    api::Instance& instance = *all->add_instances();
    instance.ParseFromString(bytes);  // it cannot fail, because all texts come from JSON and so are UTF-8
    instance.set_id(id);
  }
  return all;
}

}  // namespace conclave::gateway::served
