add_subdirectory(offline)

file(GLOB_RECURSE sources CONFIGURE_DEPENDS RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}" *.c)
list(FILTER sources EXCLUDE REGEX "^(offline/|reference\\.c$)")
add_executable(gwctl ${sources})
target_compile_definitions(gwctl PRIVATE GW_VERSION="${PROJECT_VERSION}")
target_link_libraries(gwctl PRIVATE gw_offline gw_model gw_net gw_http)

# Prints docs/reference/gwctl.md. It links the objects of gwctl, so that the same commands register.
add_executable(gwctl_reference reference.c "$<FILTER:$<TARGET_OBJECTS:gwctl>,EXCLUDE,/main\\.c\\.o$>")
target_link_libraries(gwctl_reference PRIVATE $<TARGET_PROPERTY:gwctl,LINK_LIBRARIES>)
add_custom_target(update_gwctl_page
  COMMAND gwctl_reference > "${PROJECT_SOURCE_DIR}/docs/reference/gwctl.md"
  VERBATIM)
