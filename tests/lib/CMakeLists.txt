# Small programs that end-to-end tests use: see cluster.sh.
foreach(program load freeport until raw poke diverge slow names ask roam hear count spend uring)
  add_executable(${program} ${program}.c)
  set_target_properties(${program} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests/lib)
endforeach()
target_link_libraries(load PRIVATE Threads::Threads)
target_link_libraries(roam PRIVATE Threads::Threads)
target_link_libraries(spend PRIVATE Threads::Threads)
target_link_libraries(poke PRIVATE PkgConfig::OPENSSL)
target_link_libraries(slow PRIVATE PkgConfig::OPENSSL)
target_link_libraries(uring PRIVATE gw_proxy)
target_link_libraries(diverge PRIVATE gw_env_lmdb)

# The programs posing as the previous version: the same objects, except the one that defines the supported format.
foreach(program gwd gwctl)
  add_executable(${program}-previous previous.c $<TARGET_OBJECTS:${program}>)
  target_link_libraries(${program}-previous PRIVATE $<TARGET_PROPERTY:${program},LINK_LIBRARIES>)
  set_target_properties(${program}-previous PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests/lib)
endforeach()
