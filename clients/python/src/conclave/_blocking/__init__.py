"""The blocking API, which `conclave` exports. Most of it is generated from `conclave.aio`."""
