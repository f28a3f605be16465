# Runs first during `cmake --install`: stops before anything is copied if the prefix is not writable.
get_filename_component(gw_prefix "${CMAKE_INSTALL_PREFIX}/" ABSOLUTE)
execute_process(COMMAND "${gw_source}/deploy/install.sh" check "$ENV{DESTDIR}${gw_prefix}"
                RESULT_VARIABLE gw_status ERROR_VARIABLE gw_cause ERROR_STRIP_TRAILING_WHITESPACE)
if(gw_status)
  # The leading space keeps CMake from wrapping the line.
  message(FATAL_ERROR " ${gw_cause}")
endif()
