# Recipes in real processes against real members. Their logic is tested in tests/simulation/recipes.
conclave_test_program(recipes_worker worker/main.cpp LIBS conclave_recipes)
conclave_test(recipes . TIMEOUT 600 COST 100 LAYERS recipes RUNS conclaved recipes_worker)
