# The program behind `./run demo`. It uses only libc and none of the product's libraries.
add_executable(demo demo.c examples.c cluster.c output.c process.c ports.c traffic.c)
target_link_libraries(demo PRIVATE Threads::Threads)
