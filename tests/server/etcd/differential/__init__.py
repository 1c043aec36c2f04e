"""The parts of differential_test.py: a client (api), the comparison (pair, accepted), requests (generate), and a module of scenarios for each service."""
