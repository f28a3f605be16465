# gw_raft_core: the state machine, the replica and the rules. It uses no sockets and no LMDB, so the simulator links it.
# gw_raft: the member thread and its peer connections, on LMDB.
file(GLOB raft_core CONFIGURE_DEPENDS fsm/*.c replica/*.c rules/*.c)
file(GLOB raft_member CONFIGURE_DEPENDS transport/*.c member/*.c)

add_library(gw_raft_core STATIC ${raft_core})
target_link_libraries(gw_raft_core PUBLIC gw_resilience gw_store gw_libraft)
# The simulator's copy, in which a bug can be injected (base/injected_bug.h).
add_library(gw_raft_core_injected_bugs STATIC EXCLUDE_FROM_ALL ${raft_core})
target_link_libraries(gw_raft_core_injected_bugs PUBLIC gw_resilience_injected_bugs gw_store_injected_bugs gw_libraft)

add_library(gw_raft STATIC ${raft_member})
target_link_libraries(gw_raft PUBLIC gw_raft_core gw_env_lmdb gw_net gw_model)
