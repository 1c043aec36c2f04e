#pragma once

#include <map>
#include <memory>

#include "core/network.hpp"

namespace conclave::sim {

class ClientDoor;
class SimClient;

/// What clients and the members' client ports share. The address "clientN" leads to the port at endpoint N.
struct ClientWorld {
  World& world;
  Network& network;
  std::map<Endpoint, ClientDoor*> doors{};
  std::map<Endpoint, std::unique_ptr<SimClient>> clients;
  std::uint64_t connections = 0;  ///< ids given so far; also the ids of streams
};

}  // namespace conclave::sim
