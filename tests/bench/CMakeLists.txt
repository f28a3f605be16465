# Benchmark programs. They are not part of the target `all`.
add_executable(worker_only EXCLUDE_FROM_ALL worker_only.c)
target_link_libraries(worker_only PRIVATE gw_proxy)
# The client of tests/bench/consensus.sh.
add_executable(writes writes.c)
target_link_libraries(writes PRIVATE gw_pki)
set_target_properties(writes PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests/bench)
# Measures the times for tests/bench/visible.sh.
add_executable(visible visible.c)
set_target_properties(visible PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests/bench)
# The measurement of tests/bench/consensus.sh, without HTTP.
add_executable(inside inside.c)
target_link_libraries(inside PRIVATE gw_raft)
set_target_properties(inside PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests/bench)
# Helper programs of tests/bench/proxy.sh.
foreach(program origin floor ring_floor idle handshakes pace)
  add_executable(bench_${program} ${program}.c)
  target_link_libraries(bench_${program} PRIVATE PkgConfig::OPENSSL Threads::Threads)
  set_target_properties(bench_${program} PROPERTIES OUTPUT_NAME ${program}
                        RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests/bench)
endforeach()
target_link_libraries(bench_ring_floor PRIVATE PkgConfig::URING)
