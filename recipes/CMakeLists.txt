# The recipes over a small port, so that they run on a client's thread and in the simulation.
conclave_layer(recipes_core ONE_BATCH OPTIMISE -O1 PRIVATE_LIBS nlohmann_json::nlohmann_json)
target_compile_definitions(conclave_recipes_core PRIVATE nlohmann=conclave_nlohmann)  # for the same reason as in cmake/asio.cmake

add_subdirectory(reboot)

# The public classes of the recipes, over the client.
conclave_layer(recipes OPTIMISE -O1)
