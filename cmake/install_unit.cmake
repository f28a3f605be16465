# Runs during `cmake --install`: installs the systemd unit with /usr/local replaced by the actual prefix.
get_filename_component(gw_prefix "${CMAKE_INSTALL_PREFIX}/" ABSOLUTE)
set(gw_unit "${gw_prefix}/lib/systemd/system/gwd.service")
# systemd.syntax(7): a percent sign starts a specifier, and a space ends the path.
string(REPLACE "%" "%%" gw_escaped "${gw_prefix}")
string(REPLACE " " "\\s" gw_escaped "${gw_escaped}")
string(REGEX REPLACE "/$" "" gw_escaped "${gw_escaped}")

file(READ "${gw_source}/deploy/systemd/gwd.service" gw_text)
string(REPLACE "/usr/local/" "${gw_escaped}/" gw_text "${gw_text}")
# file(INSTALL) creates the directory with the right mode and records the file in install_manifest.txt.
file(INSTALL "${gw_source}/deploy/systemd/gwd.service" DESTINATION "${gw_prefix}/lib/systemd/system")
file(WRITE "$ENV{DESTDIR}${gw_unit}" "${gw_text}")
