# Every field has a test that fails if the field is ignored: see walk.sh.
add_executable(fields list.c)
target_link_libraries(fields PRIVATE gw_control)
set_target_properties(fields PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})

set(around LINKER:--wrap=schema_decode,--wrap=schema_unpack,--wrap=catalog_check)

# For the unit tests of code that uses the configuration.
add_library(gw_deaf OBJECT deaf.c)
target_compile_definitions(gw_deaf PRIVATE DEAF_NODE=false)
target_link_libraries(gw_deaf PUBLIC gw_model)
target_link_options(gw_deaf INTERFACE ${around})

# For end-to-end tests: a directory like bin/, whose gwd is linked from the same objects.
add_executable(gwd-deaf deaf.c $<TARGET_OBJECTS:gwd>)
target_compile_definitions(gwd-deaf PRIVATE DEAF_NODE=true)
target_link_libraries(gwd-deaf PRIVATE $<TARGET_PROPERTY:gwd,LINK_LIBRARIES>)
target_link_options(gwd-deaf PRIVATE ${around})
set_target_properties(gwd-deaf PROPERTIES OUTPUT_NAME gwd RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/deaf)
file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/deaf)
foreach(program gwctl upstream demo)
  file(CREATE_LINK ../bin/${program} ${CMAKE_BINARY_DIR}/deaf/${program} SYMBOLIC)
endforeach()
