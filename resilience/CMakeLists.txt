gw_library(resilience gw_model m)
# The simulator's copy, in which a bug can be injected (base/injected_bug.h).
file(GLOB_RECURSE resilience_sources CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/*.c")
add_library(gw_resilience_injected_bugs STATIC EXCLUDE_FROM_ALL ${resilience_sources})
target_link_libraries(gw_resilience_injected_bugs PUBLIC gw_model m)
target_compile_definitions(gw_resilience_injected_bugs PUBLIC GW_PLANTS)
