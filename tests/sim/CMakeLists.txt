# The simulator: the product's replica, store queue and state machine over an env that can crash.
file(GLOB sim_sources CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/*.c")
add_executable(sim ${sim_sources})
target_link_libraries(sim PRIVATE gw_raft_core_injected_bugs)
set_target_properties(sim PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests/sim)

# The same with 250 machines, for the schedules in large/.
add_executable(sim_large ${sim_sources})
target_link_libraries(sim_large PRIVATE gw_raft_core_injected_bugs)
target_compile_definitions(sim_large PRIVATE SCHEDULE_SLOTS=250)
set_target_properties(sim_large PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests/sim)

# Shared rate limits: the decision logic in simulated time, with injectable bugs.
file(GLOB quota_sources CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/quota/*.c"
  ${PROJECT_SOURCE_DIR}/resilience/quota/quota*.c ${PROJECT_SOURCE_DIR}/node/policy/limits/quota_*.c
  ${PROJECT_SOURCE_DIR}/resilience/quota/usage_*.c ${PROJECT_SOURCE_DIR}/node/policy/limits/usage_*.c
  ${PROJECT_SOURCE_DIR}/resilience/quota/token_*.c ${PROJECT_SOURCE_DIR}/node/policy/limits/token_*.c
  ${PROJECT_SOURCE_DIR}/resilience/quota/bucket.c)
add_executable(sim_quota ${quota_sources})
target_link_libraries(sim_quota PRIVATE gw_model)
target_compile_definitions(sim_quota PRIVATE GW_PLANTS)
set_target_properties(sim_quota PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests/sim)
