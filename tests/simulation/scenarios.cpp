#include "scenarios.hpp"

#include "disasters/damage_world.hpp"
#include "disasters/disasters_world.hpp"
#include "disasters/rollbacks_world.hpp"
#include "engine/engine_cluster.hpp"
#include "engine/healthy_program.hpp"
#include "founding/founding_world.hpp"
#include "founding/restores_world.hpp"
#include "leases/leases_world.hpp"
#include "locksmith/locksmith_world.hpp"
#include "members/members_world.hpp"
#include "members/removals_world.hpp"
#include "members/replacements_world.hpp"
#include "members/returns_world.hpp"
#include "raft/raft_cluster.hpp"
#include "recipes/cancel_program.hpp"
#include "recipes/gate_world.hpp"
#include "recipes/group_program.hpp"
#include "recipes/queue_world.hpp"
#include "recipes/recipes_world.hpp"
#include "recipes/served_world.hpp"
#include "rollout/rollout_world.hpp"
#include "scheduler/schedule_world.hpp"
#include "scheduler/scheduler_world.hpp"
#include "zones/zones_world.hpp"

namespace conclave::sim {

const std::vector<NamedScenario>& scenarios() {
  static const std::vector<NamedScenario> all{{"raft", run_raft_world},           {"engine", run_engine_world},
                                              {"healthy", run_healthy_world},     {"recipes", run_recipes_world},
                                              {"queue", run_queue_world},         {"gates", run_gate_world},
                                              {"scheduler", run_scheduler_world}, {"locksmith", run_locksmith_world},
                                              {"schedules", run_schedule_world},  {"members", run_members_world},
                                              {"replacements", run_replacements_world}, {"founding", run_founding_world},
                                              {"groups", run_group_world},        {"cancels", run_cancel_world},
                                              {"zones", run_zones_world},         {"reboots", run_reboots_world},
                                              {"disasters", run_disasters_world}, {"rollbacks", run_rollbacks_world},
                                              {"restores", run_restores_world},
                                              {"damage", run_damage_world},       {"served", run_served_world},
                                              {"removals", run_removals_world},   {"returns", run_returns_world},
                                              {"leases", run_leases_world},       {"rollout", rollout::run_world}};
  return all;
}

}  // namespace conclave::sim
