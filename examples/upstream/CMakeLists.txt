add_executable(upstream upstream.c request.c response.c secure.c text.c)
target_link_libraries(upstream PRIVATE PkgConfig::LIBUV PkgConfig::OPENSSL)
