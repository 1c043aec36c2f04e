# Reboot groups, which locksmith and conclavectl share. They are no part of the installed library.
# Policies, windows and a machine's state; coroutines for them over the port of the recipes; reboot groups over a client.
conclave_layer(locksmith_core OPTIMISE -O1 PRIVATE_LIBS absl::strings nlohmann_json::nlohmann_json)
conclave_layer(locksmith_fleet OPTIMISE -O1)
conclave_layer(locksmith_groups OPTIMISE -O1)
