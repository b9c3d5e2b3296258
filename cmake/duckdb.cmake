# The room duck/, which is the only one that sees DuckDB. Only the program dlog-engine and the room's tests link it.

set(DLOG_DUCKDB ${CMAKE_SOURCE_DIR}/.cache/duckdb)
if(NOT EXISTS ${DLOG_DUCKDB}/libduckdb.so)
    message(FATAL_ERROR "DuckDB is missing: run tools/setup/setup.sh build")
endif()
# Programs find it beside themselves.
file(CREATE_LINK ${DLOG_DUCKDB}/libduckdb.so ${CMAKE_BINARY_DIR}/libduckdb.so SYMBOLIC)

function(dlog_duck_room)
    dlog_room_folder(duck dir)
    file(GLOB sources CONFIGURE_DEPENDS ${dir}/*.cc)
    set(tests ${sources})
    list(FILTER sources EXCLUDE REGEX "_test\\.cc$")
    list(FILTER tests INCLUDE REGEX "_test\\.cc$")

    dlog_unite(duck sources ${dir}/d ${dir}/l ${dir}/s)
    add_library(dlog_duck STATIC ${sources})
    dlog_room_dependencies(duck rooms)
    target_compile_features(dlog_duck PRIVATE cxx_std_23)
    # DuckDB's headers are no C++23 with libstdc++ 12 unless its constexpr unique_ptr is an ordinary one.
    target_compile_definitions(dlog_duck PRIVATE _GLIBCXX23_CONSTEXPR=)
    target_include_directories(dlog_duck SYSTEM PRIVATE ${DLOG_DUCKDB}/include ${DLOG_DUCKDB}/yyjson)
    dlog_precompile(dlog_duck DUCKDB ${dir}/duckdb.h)
    target_link_libraries(dlog_duck PRIVATE ${rooms} ${DLOG_DUCKDB}/libduckdb.so -l:libpugixml.a)
    if(DLOG_SANITIZE)
        # DuckDB hides the types that "vptr" asks for.
        target_compile_options(dlog_duck PRIVATE -fno-sanitize=vptr)
    endif()

    dlog_unite(duck_test tests)
    add_executable(test_duck EXCLUDE_FROM_ALL ${tests} $<TARGET_OBJECTS:dlog_doctest_main>)
    add_dependencies(unit_tests test_duck)
    # Some tests ask DuckDB itself, by its C header, what it has.
    target_include_directories(test_duck SYSTEM PRIVATE ${DLOG_DUCKDB}/include)
    target_link_libraries(test_duck PRIVATE dlog_duck ${rooms} dlog_engine_testing dlog_cypher_testing
        -l:libpugixml.a ${DLOG_DUCKDB}/libduckdb.so)
    dlog_compile_as(test_duck TEST STANDARD)
    add_test(NAME duck COMMAND test_duck WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
endfunction()
