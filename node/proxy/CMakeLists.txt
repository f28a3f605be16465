gw_library(proxy gw_runtime_config gw_observe gw_net PkgConfig::LIBUV PkgConfig::NGHTTP2 PkgConfig::URING)

# Distributions backport nghttp2's flood limits, so the version does not tell which exist.
include(CheckSymbolExists)
set(CMAKE_REQUIRED_LIBRARIES PkgConfig::NGHTTP2)
foreach(option stream_reset_rate_limit max_continuations glitch_rate_limit)
  string(TOUPPER HAVE_NGHTTP2_${option} macro)
  check_symbol_exists(nghttp2_option_set_${option} nghttp2/nghttp2.h ${macro})
  if(${macro})
    set_property(SOURCE io/h2_options.c APPEND PROPERTY COMPILE_DEFINITIONS ${macro})
  endif()
endforeach()
