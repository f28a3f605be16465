# Everything but env*.c, so that the simulator can link its own env in place of LMDB's.
file(GLOB store_sources CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/*.c")
list(FILTER store_sources EXCLUDE REGEX "/env(_[a-z]+)?\\.c$")
add_library(gw_store STATIC ${store_sources})
target_link_libraries(gw_store PUBLIC gw_base Threads::Threads)
# The simulator's copy, into which bugs can be injected (base/injected_bug.h).
add_library(gw_store_injected_bugs STATIC EXCLUDE_FROM_ALL ${store_sources})
target_link_libraries(gw_store_injected_bugs PUBLIC gw_base Threads::Threads)
target_compile_definitions(gw_store_injected_bugs PUBLIC GW_PLANTS)

# Only this library uses LMDB. Programs link this; the simulator does not.
add_library(gw_env_lmdb STATIC env.c env_directory.c env_map.c env_txn.c env_verify.c)
target_link_libraries(gw_env_lmdb PUBLIC gw_store PkgConfig::LMDB)
