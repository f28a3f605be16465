gw_library(control gw_raft gw_runtime_config gw_steer gw_observe)
if(TARGET gw_control)
  # The dashboard is embedded in gwd, so it needs no installed files and always matches the version.
  file(GLOB page CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/ui/*.*")
  add_custom_command(OUTPUT dashboard_files.c
    COMMAND ${CMAKE_COMMAND} -DFOLDER=${CMAKE_CURRENT_SOURCE_DIR}/ui -DOUT=${CMAKE_CURRENT_BINARY_DIR}/dashboard_files.c
      -P ${PROJECT_SOURCE_DIR}/cmake/embed.cmake
    DEPENDS ${page} ${PROJECT_SOURCE_DIR}/cmake/embed.cmake VERBATIM)
  target_sources(gw_control PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/dashboard_files.c)
endif()

# Modules register themselves (core/module.h), and nothing refers to most of their object files. A program that runs a
# node links this target, so that the linker keeps them all.
add_library(gw_control_modules INTERFACE)
target_link_libraries(gw_control_modules INTERFACE $<LINK_LIBRARY:WHOLE_ARCHIVE,gw_control>)
