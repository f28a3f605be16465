# Every field has a test that fails if the field is ignored: see walk.sh.
add_executable(fields list.c)
target_link_libraries(fields PRIVATE gw_control)
set_target_properties(fields PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})

set(around LINKER:--wrap=schema_decode,--wrap=schema_unpack,--wrap=catalog_check)

# For the unit tests of code that uses the configuration.
add_library(gw_ignored_field OBJECT ignored_field.c)
target_compile_definitions(gw_ignored_field PRIVATE IS_NODE=false)
target_link_libraries(gw_ignored_field PUBLIC gw_model)
target_link_options(gw_ignored_field INTERFACE ${around})

# For end-to-end tests: a directory like bin/, whose gwd is linked from the same objects.
add_executable(gwd-ignored-field ignored_field.c $<TARGET_OBJECTS:gwd>)
target_compile_definitions(gwd-ignored-field PRIVATE IS_NODE=true)
target_link_libraries(gwd-ignored-field PRIVATE $<TARGET_PROPERTY:gwd,LINK_LIBRARIES>)
target_link_options(gwd-ignored-field PRIVATE ${around})
set_target_properties(gwd-ignored-field PROPERTIES OUTPUT_NAME gwd RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/ignored_field)
file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/ignored_field)
foreach(program gwctl upstream demo)
  file(CREATE_LINK ../bin/${program} ${CMAKE_BINARY_DIR}/ignored_field/${program} SYMBOLIC)
endforeach()
