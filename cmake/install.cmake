# Install rules, and the generated files that they install. docs/getting-started/install.md lists the result.
# The layout below the prefix is fixed, because the systemd unit and deploy/install.sh depend on it.
set(gw_generated "${CMAKE_BINARY_DIR}/generated")

add_executable(settings_reference node/settings_reference.c node/settings.c node/cpus.c)
target_compile_definitions(settings_reference PRIVATE GW_VERSION="${PROJECT_VERSION}")
target_link_libraries(settings_reference PRIVATE gw_model gw_pki)
add_custom_target(update_gwd_yaml_page
  COMMAND settings_reference markdown > "${PROJECT_SOURCE_DIR}/docs/reference/gwd-yaml.md"
  VERBATIM)

add_custom_command(
  OUTPUT generated/man1/gwctl.1 generated/gwd.yaml.5 generated/gwctl.bash generated/gwctl.zsh generated/gwctl.fish
  COMMAND ${CMAKE_COMMAND} -E rm -rf generated/man1
  COMMAND ${CMAKE_COMMAND} -E make_directory generated/man1
  COMMAND gwctl man generated/man1
  COMMAND gwctl completion bash > generated/gwctl.bash
  COMMAND gwctl completion zsh > generated/gwctl.zsh
  COMMAND gwctl completion fish > generated/gwctl.fish
  COMMAND settings_reference man > generated/gwd.yaml.5
  DEPENDS gwctl settings_reference
  COMMENT "Generating man pages and shell completions"
  VERBATIM)
# Everything that `cmake --install` needs.
add_custom_target(product ALL DEPENDS generated/man1/gwctl.1)
add_dependencies(product gwd gwctl)

# `cmake --install --prefix` sets the prefix after configuring, so the two scripts run at install time.
install(CODE "set(gw_source [==[${PROJECT_SOURCE_DIR}]==])")
install(SCRIPT cmake/install_check.cmake)
install(TARGETS gwd gwctl RUNTIME DESTINATION bin)
install(SCRIPT cmake/install_unit.cmake)
install(PROGRAMS deploy/systemd/gwd-signal DESTINATION libexec/quorumgate)
install(FILES deploy/systemd/sysusers.conf DESTINATION lib/sysusers.d RENAME quorumgate.conf)
install(FILES deploy/systemd/gwd.default DESTINATION share/quorumgate)

install(DIRECTORY "${gw_generated}/man1" DESTINATION share/man FILE_PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
install(FILES "${gw_generated}/gwd.yaml.5" DESTINATION share/man/man5)
install(FILES docs/man/gwd.8 DESTINATION share/man/man8)
install(FILES "${gw_generated}/gwctl.bash" DESTINATION share/bash-completion/completions RENAME gwctl)
install(FILES "${gw_generated}/gwctl.zsh" DESTINATION share/zsh/site-functions RENAME _gwctl)
install(FILES "${gw_generated}/gwctl.fish" DESTINATION share/fish/vendor_completions.d)

set(gw_doc share/doc/quorumgate)
install(FILES README.md LICENSE deploy/debian/copyright DESTINATION ${gw_doc})
install(FILES "${GW_RAFT_DIR}/LICENSE" DESTINATION ${gw_doc} RENAME LICENSE.libraft)
install(DIRECTORY docs DESTINATION ${gw_doc} PATTERN man EXCLUDE)
install(DIRECTORY examples DESTINATION ${gw_doc} PATTERN upstream EXCLUDE PATTERN "*.sh" EXCLUDE)
install(PROGRAMS examples/shop.sh DESTINATION ${gw_doc}/examples)
install(DIRECTORY deploy/observe/dashboards DESTINATION share/quorumgate)
install(FILES deploy/observe/alerts.yaml DESTINATION share/quorumgate)
