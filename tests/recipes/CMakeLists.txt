# Recipes in real processes against real members. Their logic is tested in tests/simulation/recipes.
conclave_test_program(recipes_worker worker/main.cpp LIBS conclave_recipes)
conclave_test(recipes . TIMEOUT 600 COST 100 LAYERS recipes RUNS conclaved recipes_worker)

# What the headers promise about cancellation, loss, outages and limits, and the recipes for groups; on conclave::testing::Cluster.
conclave_test(recipe_promises promises TIMEOUT 600 COST 60 LAYERS recipes testing RUNS conclaved)
