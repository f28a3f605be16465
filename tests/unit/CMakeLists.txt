foreach(folder base pki http model net)
  gw_unit_tests(${folder} gw_${folder})
endforeach()
foreach(folder verdict raft)
  gw_unit_tests(${folder} gw_${folder} gw_deaf)
endforeach()
gw_unit_tests(store gw_env_lmdb)
foreach(folder board observe policy balance snapshot steer proxy control health)
  if(TARGET gw_${folder})
    gw_unit_tests(node/${folder} gw_${folder} gw_deaf)
  endif()
endforeach()

# These have a clock of their own, and play whoever is called outside of the cluster.
if(TARGET gw_control)
  foreach(test webhook_send traces)
    target_link_options(unit_node_control_${test}_test PRIVATE
      LINKER:--wrap=instant_monotonic_ms,--wrap=post_start,--wrap=post_cancel)
  endforeach()
  target_link_options(unit_node_control_issuers_test PRIVATE
    LINKER:--wrap=instant_monotonic_ms,--wrap=uv_timer_start,--wrap=fetch_start,--wrap=fetch_cancel)
endif()

# model/work_test.c counts the steps of its own copy of what it tests.
file(GLOB sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/base/*.c ${PROJECT_SOURCE_DIR}/model/*.c)
add_library(gw_counted OBJECT EXCLUDE_FROM_ALL ${sources})
target_compile_options(gw_counted PRIVATE -fsanitize-coverage=trace-pc)
set_target_properties(gw_counted PROPERTIES EXPORT_COMPILE_COMMANDS OFF) # lint has seen them
target_link_libraries(gw_counted PRIVATE gw_model)
target_link_libraries(unit_model_work_test PRIVATE gw_counted)

# Files that tests read are found from here: __FILE__ need not be a whole path (ccache with base_dir).
foreach(test http_llhttp node_proxy_bad_input node_proxy_bad_input_h2 model_reference model_source)
  if(TARGET unit_${test}_test)
    target_compile_definitions(unit_${test}_test PRIVATE GW_SOURCE="${PROJECT_SOURCE_DIR}/")
  endif()
endforeach()

# llhttp, which http/llhttp_test.c compares our parser with: a library on Debian 13, sources of it on 12.
pkg_check_modules(LLHTTP QUIET IMPORTED_TARGET libllhttp)
find_file(GW_LLHTTP_SOURCE llhttp.c PATHS /usr/share/llhttp NO_DEFAULT_PATH)
find_path(GW_LLHTTP_INCLUDE llhttp.h PATHS /usr/share/include/llhttp NO_DEFAULT_PATH)
if(LLHTTP_FOUND)
  target_link_libraries(unit_http_llhttp_test PRIVATE PkgConfig::LLHTTP)
  target_compile_definitions(unit_http_llhttp_test PRIVATE HAVE_LLHTTP)
elseif(GW_LLHTTP_SOURCE AND GW_LLHTTP_INCLUDE)
  get_filename_component(llhttp_folder ${GW_LLHTTP_SOURCE} DIRECTORY)
  add_library(gw_llhttp STATIC EXCLUDE_FROM_ALL
    ${llhttp_folder}/llhttp.c ${llhttp_folder}/http.c ${llhttp_folder}/api.c)
  target_include_directories(gw_llhttp SYSTEM PUBLIC ${GW_LLHTTP_INCLUDE})
  target_compile_definitions(gw_llhttp PUBLIC LLHTTP_STRICT_MODE=1)
  target_compile_options(gw_llhttp PRIVATE -w)
  target_link_libraries(unit_http_llhttp_test PRIVATE gw_llhttp)
  target_compile_definitions(unit_http_llhttp_test PRIVATE HAVE_LLHTTP)
else()
  message(STATUS "llhttp is not here: unit_http_llhttp_test will be skipped")
endif()

if(TARGET unit_node_health_check_h2_test)
  target_link_libraries(unit_node_health_check_h2_test PRIVATE PkgConfig::NGHTTP2)
  target_link_libraries(unit_node_health_rounds_test PRIVATE gw_observe)
endif()
