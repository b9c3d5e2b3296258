# The core, SQL, the command line and the features, and the programs that combine them.
include(${CMAKE_SOURCE_DIR}/cmake/blake3.cmake)
include(${CMAKE_SOURCE_DIR}/cmake/duckdb.cmake)
include(${CMAKE_SOURCE_DIR}/cmake/messages.cmake)
include(${CMAKE_SOURCE_DIR}/cmake/mutants.cmake)
include(${CMAKE_SOURCE_DIR}/cmake/openssl.cmake)

# The directory of the tests, benchmarks and fuzz targets of all modules.
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/src)
# The programs that the node and the commands start, except the SQL engine.
add_custom_target(components)
# All programs of a package, including those that ./run builds at their first use.
add_custom_target(programs)

add_subdirectory(core)
add_subdirectory(sql)
add_subdirectory(cli)
foreach(feature IN LISTS DLOG_BUILT_FEATURES)
    add_subdirectory(features/${feature})
endforeach()
dlog_feature_lists()
if(DLOG_FEATURES STREQUAL all)
    add_subdirectory(${CMAKE_SOURCE_DIR}/sdk/cpp ${CMAKE_BINARY_DIR}/sdk)
endif()

dlog_program(dlog-engine runner/engine_main.cc)
dlog_link_hot_first(dlog-engine dlog_runner dlog_engine_features)
dlog_check_overrides(dlog-engine)

dlog_program(dlog cli/program/dlog_main.cc)
dlog_link_hot_first(dlog dlog_cli_program dlog_node_features dlog_feature_commands)
include(${CMAKE_SOURCE_DIR}/cmake/commit.cmake)
dlog_embed_commit(dlog)

# The first ./run starts this program, and compiles the other two while it serves.
dlog_program(dlog-server cli/server_main.cc)
dlog_link_hot_first(dlog-server dlog_cli dlog_node_features)

add_dependencies(programs dlog dlog-engine components)
