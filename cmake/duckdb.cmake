# SQL's modules that include DuckDB (`@engine` in layers.txt) form one library with one precompiled header. Only the
# program dlog-engine, the features' engine modules and their tests link it.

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

function(dlog_use_duckdb target)
    # DuckDB's headers compile as C++23 only if libstdc++'s unique_ptr is not constexpr.
    target_compile_definitions(${target} PRIVATE _GLIBCXX23_CONSTEXPR=)
    target_include_directories(${target} SYSTEM PRIVATE ${DLOG_DUCKDB}/include ${DLOG_DUCKDB}/yyjson)
    dlog_precompile(${target} DUCKDB ${DLOG_DIR_duck}/duckdb.h)
    target_link_libraries(${target} PRIVATE ${DLOG_DUCKDB}/libduckdb.so)
endfunction()

# The further arguments are the paths, below the current directory, at which another translation unit begins.
function(dlog_engine_library)
    foreach(module IN LISTS DLOG_ENGINE_MODULES)
        dlog_module_files(${module} *.cc own)
        list(APPEND files ${own})
    endforeach()
    string(REPLACE "/" "_" ids "${DLOG_ENGINE_MODULES}")
    foreach(id IN LISTS ids)
        list(APPEND uses ${DLOG_USES_${id}})
        list(APPEND test_uses ${DLOG_TEST_USES_${id}})
    endforeach()
    list(SORT files)
    list(REMOVE_DUPLICATES uses)
    list(REMOVE_ITEM uses ${ids})
    list(REMOVE_ITEM test_uses ${ids})
    set(sources ${files})
    list(FILTER sources EXCLUDE REGEX ${DLOG_NOT_IN_LIBRARY})
    list(TRANSFORM ARGN PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/ OUTPUT_VARIABLE boundaries)
    dlog_unite(engine sources ${boundaries})
    add_library(dlog_engine STATIC ${sources} $<TARGET_OBJECTS:dlog_nanoarrow>)
    foreach(id IN LISTS ids)
        add_library(dlog_${id} ALIAS dlog_engine)
    endforeach()
    find_package(LibXml2 REQUIRED)
    list(TRANSFORM uses PREPEND dlog_ OUTPUT_VARIABLE dependencies)
    target_link_libraries(dlog_engine PUBLIC ${dependencies} PRIVATE LibXml2::LibXml2 lz4 zstd)
    target_include_directories(dlog_engine SYSTEM PRIVATE ${DLOG_NANOARROW_INCLUDES})
    dlog_use_duckdb(dlog_engine)

    dlog_module_tests(engine STANDARD "${files}" "${uses};${test_uses}" ${DLOG_DUCKDB}/libduckdb.so)
    # Some tests query DuckDB directly, through its C header.
    target_include_directories(test_engine SYSTEM PRIVATE ${DLOG_DUCKDB}/include)
endfunction()
