# One program per folder, unit_FOLDER, made of the *_test.c files in the folder and its subfolders: see runner.c.

# A file that replaces a function of libc or of the product would replace it for the whole program, and two files cannot
# include the same .c file. Each of these is a program of its own, unit_FOLDER_NAME_test.
set(separate
  model/work_test
  node/control/cpus_test node/control/discovery/jwks_fetch_test node/control/inspect/traces_test node/control/events/webhook_send_test
  node/control/config/rollback_test node/control/core/node_status_test node/control/drill/drill_count_test
  node/control/drill/drill_plan_test
  node/health/check_test
  node/proxy/worker/malloc_test node/proxy/worker/publish_test node/proxy/forward/retry_test node/proxy/filters/revocation_test
  node/proxy/upstream/shortage_test node/proxy/io/io_ring_test
  node/runtime_config/accepted_rules_test node/runtime_config/incremental_test
  raft/member/pending_calls_test
  store/env_room_test)

add_library(gw_unit_runner OBJECT runner.c)
target_link_libraries(gw_unit_runner PUBLIC PkgConfig::CMOCKA)
add_custom_target(units)

# gw_unit_tests(FOLDER LIBRARIES...): also adds a line "FOLDER/NAME_test PROGRAM" to `manifest` for each file.
function(gw_unit_tests folder)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} "${folder}/*_test.c")
  foreach(source ${sources})
    get_filename_component(stem ${source} NAME_WE)
    string(REGEX REPLACE "\\.c$" "" test ${source})
    string(REPLACE "/" "_" target unit_${folder})
    if(test IN_LIST separate)
      string(APPEND target _${stem})
    endif()
    if(NOT TARGET ${target})
      add_executable(${target})
      target_link_libraries(${target} PRIVATE ${ARGN} gw_unit_runner)
      target_compile_options(${target} PRIVATE "SHELL:-include tests/unit/register.h")
      # Test code compiles much faster without optimisation; _FORTIFY_SOURCE needs -Og. The libraries keep their level.
      target_compile_options(${target} PRIVATE $<IF:$<CONFIG:Release,RelWithDebInfo>,-Og,-O0>)
      set_target_properties(${target} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
      add_dependencies(units ${target})
    endif()
    target_sources(${target} PRIVATE ${source})
    add_test(NAME ${test} COMMAND ${target} ${stem})
    string(APPEND manifest "${test} ${target}\n")
  endforeach()
  set(manifest "${manifest}" PARENT_SCOPE)
endfunction()

foreach(folder base pki http model net)
  gw_unit_tests(${folder} gw_${folder})
endforeach()
foreach(folder resilience raft)
  gw_unit_tests(${folder} gw_${folder} gw_ignored_field)
endforeach()
gw_unit_tests(store gw_env_lmdb)
foreach(folder health_state observe policy balance runtime_config steer proxy control health)
  gw_unit_tests(node/${folder} gw_${folder} gw_ignored_field)
endforeach()
# Keep all control-plane modules, as gwd does.
set_property(TARGET unit_node_control PROPERTY LINK_LIBRARY_OVERRIDE_gw_control WHOLE_ARCHIVE)
target_link_libraries(unit_node_health PRIVATE gw_observe PkgConfig::NGHTTP2)
file(WRITE ${CMAKE_CURRENT_BINARY_DIR}/manifest.txt "${manifest}")

# These have a clock of their own, and stand in for the servers that the node calls.
foreach(test webhook_send traces)
  target_link_options(unit_node_control_${test}_test PRIVATE
    LINKER:--wrap=time_monotonic_ms,--wrap=http_client_start,--wrap=http_client_cancel)
endforeach()
target_link_options(unit_node_control_jwks_fetch_test PRIVATE
  LINKER:--wrap=time_monotonic_ms,--wrap=uv_timer_start,--wrap=http_client_start,--wrap=http_client_cancel)

target_link_options(unit_node_proxy_revocation_test PRIVATE LINKER:--wrap=uv_now)
target_link_options(unit_node_proxy_shortage_test PRIVATE LINKER:--wrap=socket,--wrap=connect)

# model/work_test.c counts the steps of its own copy of what it tests.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/base/*.c ${PROJECT_SOURCE_DIR}/model/*.c)
add_library(gw_counted OBJECT EXCLUDE_FROM_ALL ${sources})
target_compile_options(gw_counted PRIVATE -fsanitize-coverage=trace-pc)
set_target_properties(gw_counted PROPERTIES EXPORT_COMPILE_COMMANDS OFF) # lint has seen them
target_link_libraries(gw_counted PRIVATE gw_model)
target_link_libraries(unit_model_work_test PRIVATE gw_counted)

# Files that tests read are found from here: __FILE__ need not be a whole path (ccache with base_dir).
set_source_files_properties(
  http/llhttp_test.c model/schema/reference_test.c model/source/source_test.c node/proxy/downstream/bad_input_test.c node/proxy/downstream/bad_input_h2_test.c
  node/control/doctor/config_limits_test.c
  PROPERTIES COMPILE_DEFINITIONS GW_SOURCE="${PROJECT_SOURCE_DIR}/")

# llhttp, which http/llhttp_test.c compares our parser with: a library on Debian 13, sources of it on 12.
pkg_check_modules(LLHTTP QUIET IMPORTED_TARGET libllhttp)
find_file(GW_LLHTTP_SOURCE llhttp.c PATHS /usr/share/llhttp NO_DEFAULT_PATH)
find_path(GW_LLHTTP_INCLUDE llhttp.h PATHS /usr/share/include/llhttp NO_DEFAULT_PATH)
if(LLHTTP_FOUND)
  target_link_libraries(unit_http PRIVATE PkgConfig::LLHTTP)
  target_compile_definitions(unit_http PRIVATE HAVE_LLHTTP)
elseif(GW_LLHTTP_SOURCE AND GW_LLHTTP_INCLUDE)
  get_filename_component(llhttp_folder ${GW_LLHTTP_SOURCE} DIRECTORY)
  add_library(gw_llhttp STATIC EXCLUDE_FROM_ALL
    ${llhttp_folder}/llhttp.c ${llhttp_folder}/http.c ${llhttp_folder}/api.c)
  target_include_directories(gw_llhttp SYSTEM PUBLIC ${GW_LLHTTP_INCLUDE})
  target_compile_definitions(gw_llhttp PUBLIC LLHTTP_STRICT_MODE=1)
  target_compile_options(gw_llhttp PRIVATE -w)
  target_link_libraries(unit_http PRIVATE gw_llhttp)
  target_compile_definitions(unit_http PRIVATE HAVE_LLHTTP)
else()
  message(STATUS "llhttp is not here: http/llhttp_test.c will be skipped")
endif()
