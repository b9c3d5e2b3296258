# The modules in src/engine are the only ones that include DuckDB. They form one library with one precompiled header,
# which only the program dlog-engine and their own tests link.

set(DLOG_DUCKDB ${CMAKE_SOURCE_DIR}/.cache/duckdb)
if(NOT EXISTS ${DLOG_DUCKDB}/libduckdb.so)
    message(FATAL_ERROR "DuckDB is missing: run tools/setup/setup.sh build")
endif()
# Programs load the library from their own directory.
file(CREATE_LINK ${DLOG_DUCKDB}/libduckdb.so ${CMAKE_BINARY_DIR}/libduckdb.so SYMBOLIC)

# Fails the build unless each of PROGRAM's overrides of a DuckDB function is documented and takes effect.
function(dlog_check_overrides program)
    set(script ${CMAKE_SOURCE_DIR}/tools/overrides/overrides.py)
    set(page ${CMAKE_SOURCE_DIR}/docs/internals/duckdb-overrides.md)
    set_property(TARGET ${program} APPEND PROPERTY LINK_DEPENDS ${script} ${page})
    add_custom_command(TARGET ${program} POST_BUILD
        COMMAND Python3::Interpreter ${script} ${page} $<TARGET_FILE:${program}> ${DLOG_DUCKDB}/libduckdb.so)
endfunction()

function(dlog_engine_library)
    dlog_module_directory(engine dir)
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${dir}/*.cc)
    set(tests ${sources})
    set(fuzzers ${sources})
    list(FILTER sources EXCLUDE REGEX "_(test|fuzz)\\.cc$")
    list(FILTER fuzzers INCLUDE REGEX "_fuzz\\.cc$")
    list(FILTER tests INCLUDE REGEX "_test\\.cc$")

    dlog_unite(engine sources ${dir}/g ${dir}/s ${dir}/t)
    add_library(dlog_engine STATIC ${sources} $<TARGET_OBJECTS:dlog_nanoarrow>)
    file(GLOB own_modules RELATIVE ${dir} ${dir}/*/README.md)
    list(TRANSFORM own_modules REPLACE "/.*" "")
    foreach(module IN LISTS own_modules)
        add_library(dlog_${module} ALIAS dlog_engine)
        dlog_module_dependencies(${module} direct)
        list(APPEND dependencies ${direct})
        list(APPEND aliases dlog_${module})
    endforeach()
    list(REMOVE_DUPLICATES dependencies)
    list(REMOVE_ITEM dependencies ${aliases})
    # The engine must not see the client's public headers, which this module exports.
    list(TRANSFORM dependencies REPLACE "^dlog_proof$" "$<LINK_ONLY:dlog_proof>")
    target_compile_features(dlog_engine PRIVATE cxx_std_23)
    # With libstdc++ 12, DuckDB's headers compile as C++23 only if its unique_ptr is not constexpr.
    target_compile_definitions(dlog_engine PRIVATE _GLIBCXX23_CONSTEXPR=)
    target_include_directories(dlog_engine SYSTEM PRIVATE ${DLOG_DUCKDB}/include ${DLOG_DUCKDB}/yyjson
        ${DLOG_NANOARROW_INCLUDES})
    dlog_precompile(dlog_engine DUCKDB ${dir}/duck/duckdb.h)
    target_link_libraries(dlog_engine PRIVATE ${dependencies} ${DLOG_DUCKDB}/libduckdb.so -l:libpugixml.a lz4 zstd)
    if(DLOG_SANITIZE)
        # DuckDB hides the types that the "vptr" sanitizer needs.
        target_compile_options(dlog_engine PRIVATE -fno-sanitize=vptr)
    endif()

    dlog_unite(engine_test tests)
    add_executable(test_engine EXCLUDE_FROM_ALL ${tests} $<TARGET_OBJECTS:dlog_doctest_main>)
    add_dependencies(unit_tests test_engine)
    # Some tests query DuckDB directly, through its C header.
    target_include_directories(test_engine SYSTEM PRIVATE ${DLOG_DUCKDB}/include)
    target_link_libraries(test_engine PRIVATE dlog_engine ${dependencies} dlog_contract_testing dlog_cypher_testing
        -l:libpugixml.a ${DLOG_DUCKDB}/libduckdb.so)
    dlog_compile_as(test_engine TEST STANDARD)
    add_test(NAME engine COMMAND test_engine WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
    dlog_fuzz_targets(engine "${fuzzers}" dlog_engine ${dependencies} dlog_contract_testing)
endfunction()
