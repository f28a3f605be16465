foreach(folder health_state observe policy balance runtime_config steer proxy health control setup)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()

add_executable(gwd main.c arguments.c bootstrap.c overrides.c data_dir_owner.c files_applier.c files_change.c files_record.c node_settings.c proxy_bridge.c dns_cache_file.c lifecycle.c notify.c health_bridge.c worker_pool.c hot_restart.c settings.c cpus.c keys.c memory.c sandbox.c io_backend.c)
target_link_libraries(gwd PRIVATE gw_setup gw_control_modules gw_health gw_proxy gw_runtime_config gw_raft)
