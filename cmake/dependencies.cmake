find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
pkg_check_modules(LIBUV REQUIRED IMPORTED_TARGET libuv)
pkg_check_modules(OPENSSL REQUIRED IMPORTED_TARGET openssl)
pkg_check_modules(LMDB REQUIRED IMPORTED_TARGET lmdb)
pkg_check_modules(YAML REQUIRED IMPORTED_TARGET yaml-0.1)
pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET jansson)
pkg_check_modules(XCRYPT REQUIRED IMPORTED_TARGET libxcrypt)
pkg_check_modules(PCRE2 REQUIRED IMPORTED_TARGET libpcre2-8)
pkg_check_modules(IDN2 REQUIRED IMPORTED_TARGET libidn2)
pkg_check_modules(CARES REQUIRED IMPORTED_TARGET libcares)
pkg_check_modules(ZLIB REQUIRED IMPORTED_TARGET zlib)
pkg_check_modules(NGHTTP2 REQUIRED IMPORTED_TARGET libnghttp2)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)
pkg_check_modules(URING REQUIRED IMPORTED_TARGET liburing)
# msgpack-c, by its header: Debian 12 and 13 name the module differently, and 13's names a relative
# path. Its packer is inline functions, so there is nothing to link.
find_path(MSGPACK_INCLUDE_DIR msgpack/pack.h REQUIRED)
add_library(gw_msgpack INTERFACE)
target_include_directories(gw_msgpack SYSTEM INTERFACE "${MSGPACK_INCLUDE_DIR}")

# libraft is built while configuring, unless it is up to date. A given source is built in the build directory, so
# that it does not replace the libraft that the user's other builds share.
set(gw_libraft_script "${PROJECT_SOURCE_DIR}/deploy/libraft.sh")
if(GW_RAFT_SOURCE)
  set(GW_RAFT_DIR "${CMAKE_BINARY_DIR}/libraft")
  execute_process(COMMAND "${gw_libraft_script}" --source "${GW_RAFT_SOURCE}" --into "${GW_RAFT_DIR}"
                  RESULT_VARIABLE gw_libraft_status)
elseif(NOT GW_RAFT_DIR)
  execute_process(COMMAND "${gw_libraft_script}" --print OUTPUT_VARIABLE GW_RAFT_DIR OUTPUT_STRIP_TRAILING_WHITESPACE)
  execute_process(COMMAND "${gw_libraft_script}" RESULT_VARIABLE gw_libraft_status)
endif()
if(gw_libraft_status)
  message(FATAL_ERROR "libraft could not be built; the cause is printed above")
elseif(NOT EXISTS "${GW_RAFT_DIR}/lib/libraft.a")
  message(FATAL_ERROR "no libraft in GW_RAFT_DIR '${GW_RAFT_DIR}': run ./run setup, or pass -DGW_RAFT_SOURCE=DIR_OR_TARBALL")
endif()
# The sanitizer must see libraft's own memory accesses too, hence a second archive.
set(gw_libraft_archive "${GW_RAFT_DIR}/lib/libraft.a")
if(GW_SANITIZE MATCHES "address" AND EXISTS "${GW_RAFT_DIR}/lib/libraft-asan.a")
  set(gw_libraft_archive "${GW_RAFT_DIR}/lib/libraft-asan.a")
endif()
add_library(gw_libraft STATIC IMPORTED GLOBAL)
set_target_properties(gw_libraft PROPERTIES
  IMPORTED_LOCATION "${gw_libraft_archive}"
  INTERFACE_INCLUDE_DIRECTORIES "${GW_RAFT_DIR}/include")
