gw_library(verdict gw_model m)
# The simulator's own, in which a bug can be planted (base/plant.h).
file(GLOB_RECURSE verdict_sources CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/*.c")
add_library(gw_verdict_planted STATIC EXCLUDE_FROM_ALL ${verdict_sources})
target_link_libraries(gw_verdict_planted PUBLIC gw_model m)
target_compile_definitions(gw_verdict_planted PUBLIC GW_PLANTS)
