# Recipes in real processes against real members. Their logic is tested in tests/simulation/recipes.
conclave_test_program(recipes_worker worker/main.cpp LIBS conclave_recipes)
conclave_test(recipes . TIMEOUT 600 LAYERS recipes RUNS conclaved recipes_worker)

# What the headers promise about cancellation, loss, outages and limits, and the recipes for groups; on conclave::testing::Cluster.
conclave_test(recipe_promises promises TIMEOUT 600 LAYERS recipes testing RUNS conclaved)

# The recipes that the members serve.
conclave_script_test(served_calls served/calls_test.py ARGS "${bin}")
conclave_script_test(served_waits served/waits_test.py ARGS "${bin}")
conclave_script_test(served_proxy served/proxy_test.py ARGS "${bin}")
conclave_script_test(served_grpc served/grpc_test.py TIMEOUT 900 MEMORY ARGS "${bin}")
