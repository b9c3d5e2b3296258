dlog_module(sdk SPLIT_AT hosting/ i)
target_include_directories(dlog_sdk PUBLIC include)

# `cmake --install` installs the C++ client as a package: find_package(dlog) -> dlog::client. Its modules are merged
# into one archive, so that programs link a single library and link order does not matter.

include(CMakePackageConfigHelpers)

dlog_closure(modules sdk)
list(APPEND modules client_hot contract_late graphs_sparql_late pgtypes_late blake3)
list(TRANSFORM modules REPLACE "(.+)" "$<TARGET_OBJECTS:dlog_\\1>" OUTPUT_VARIABLE client_objects)
add_library(dlog_client_archive STATIC ${client_objects})
set_target_properties(dlog_client_archive PROPERTIES
    OUTPUT_NAME dlog EXPORT_NAME client LINKER_LANGUAGE CXX ARCHIVE_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
target_include_directories(dlog_client_archive INTERFACE $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
target_compile_features(dlog_client_archive INTERFACE cxx_std_23)
find_package(Threads REQUIRED)
target_link_libraries(dlog_client_archive INTERFACE isal z lz4 zstd snappy -l:libre2.a
    ssl crypto idn unistring Threads::Threads)

# ./run does not build the client, so the install step builds it.
get_filename_component(directory ${CMAKE_BINARY_DIR} DIRECTORY)
get_filename_component(preset ${CMAKE_BINARY_DIR} NAME)
set(build_client ${CMAKE_COMMAND} -E env "DLOG_BUILD=${directory}"
    ${CMAKE_SOURCE_DIR}/tools/build.sh ${preset} dlog_client_archive dlog_verify)
install(CODE "execute_process(COMMAND ${build_client} COMMAND_ERROR_IS_FATAL ANY)" COMPONENT client)

set(package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/dlog)
install(TARGETS dlog_client_archive EXPORT dlog COMPONENT client ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR})
install(TARGETS dlog_verify COMPONENT client LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR})
install(DIRECTORY include/dlog DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT client)
install(EXPORT dlog NAMESPACE dlog:: FILE dlog-targets.cmake DESTINATION ${package_dir} COMPONENT client)
configure_package_config_file(${CMAKE_SOURCE_DIR}/cmake/dlog-config.cmake.in ${CMAKE_BINARY_DIR}/dlog-config.cmake
    INSTALL_DESTINATION ${package_dir})
write_basic_package_version_file(${CMAKE_BINARY_DIR}/dlog-config-version.cmake COMPATIBILITY SameMinorVersion)
install(FILES ${CMAKE_BINARY_DIR}/dlog-config.cmake ${CMAKE_BINARY_DIR}/dlog-config-version.cmake
    DESTINATION ${package_dir} COMPONENT client)
