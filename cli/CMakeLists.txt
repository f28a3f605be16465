add_subdirectory(offline)

file(GLOB_RECURSE sources CONFIGURE_DEPENDS RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}" *.c)
list(FILTER sources EXCLUDE REGEX "^offline/")
add_executable(gwctl ${sources})
target_compile_definitions(gwctl PRIVATE GW_VERSION="${PROJECT_VERSION}")
target_link_libraries(gwctl PRIVATE gw_offline gw_model gw_net gw_http)
