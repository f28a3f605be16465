# Compiler options: warnings, hardening in release builds, and sanitizers by GW_SANITIZE.

# The presets turn this on. It is off otherwise, so that a newer compiler's warnings do not stop an installation.
option(GW_WERROR "treat compiler warnings as errors" OFF)
if(GW_WERROR)
  add_compile_options(-Werror)
endif()
add_compile_options(
  -Wall -Wextra -Wshadow -Wstrict-prototypes -Wmissing-prototypes -Wpointer-arith
  -Wcast-qual -Wwrite-strings -Wformat=2 -Wundef -Wvla -Wno-missing-field-initializers
  -fno-strict-aliasing -fno-common)
if(CMAKE_C_COMPILER_ID STREQUAL "GNU")
  # Truncation is intended wherever the result of snprintf is ignored.
  add_compile_options(-Wno-format-truncation)
else()
  # clang is for the fuzzers; it would require an attribute on every function that forwards a format string.
  add_compile_options(-Wno-format-nonliteral -Wno-cast-qual -Wno-unknown-warning-option)
endif()
add_compile_definitions(_GNU_SOURCE)
include_directories(${PROJECT_SOURCE_DIR})

if(CMAKE_BUILD_TYPE STREQUAL "Release" OR CMAKE_BUILD_TYPE STREQUAL "RelWithDebInfo")
  add_compile_options(-fstack-protector-strong -fstack-clash-protection -fPIE)
  if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|i.86")
    add_compile_options(-fcf-protection)
  endif()
  add_compile_definitions(_FORTIFY_SOURCE=2)
  # Assertions stay on: a broken invariant must stop the member, not corrupt it.
  add_compile_options(-UNDEBUG)
  add_link_options(-pie -Wl,-z,relro,-z,now,-z,noexecstack)
endif()

# A request passes through a few hundred small functions in eight folders. Link-time optimisation of gwd cuts their time by
# a quarter (docs/reference/benchmarks.md). The objects also hold ordinary code, so other programs link without it.
set(gw_request_path "")
if(CMAKE_BUILD_TYPE MATCHES "^Rel" AND CMAKE_C_COMPILER_ID STREQUAL "GNU" AND NOT GW_SANITIZE)
  set(gw_request_path base http observe health_state policy balance runtime_config proxy)
  set(gw_request_path_options -O3 -flto -ffat-lto-objects -fno-plt)
  if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64")
    # `rep stos` takes longer to start than libc takes to clear a few hundred bytes.
    list(APPEND gw_request_path_options -mstringop-strategy=libcall)
  endif()
  add_link_options($<IF:$<STREQUAL:$<TARGET_PROPERTY:NAME>,gwd>,-flto=auto,-fno-lto>)
endif()

if(GW_PLANTS)
  add_compile_definitions(GW_PLANTS)
endif()

if(GW_SANITIZE)
  add_compile_definitions(GW_SANITIZED)
  add_compile_options(-fsanitize=${GW_SANITIZE} -fno-omit-frame-pointer -g -O1)
  add_link_options(-fsanitize=${GW_SANITIZE})
  if(GW_SANITIZE MATCHES "undefined")
    add_compile_options(-fno-sanitize-recover=undefined)
  endif()
endif()
