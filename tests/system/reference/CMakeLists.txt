# Tests that need all features: the manual's generated tables, and the definitions of commands.
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/src)
add_executable(test_reference EXCLUDE_FROM_ALL reference_test.cc $<TARGET_OBJECTS:dlog_doctest_main>)
add_dependencies(unit_tests test_reference)
target_link_libraries(test_reference PRIVATE dlog_node_features dlog_feature_commands dlog_sim dlog_strip_debug)
dlog_compile_as(test_reference TEST NODE)
