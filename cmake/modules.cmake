# A module is a directory with a line in layers.txt. File names determine the targets:
#   x_test.cc     unit tests, linked into the program test_<module>; the target unit_tests is all of these
#   x_fuzz.cc     a libFuzzer target, the program fuzz_<directory>_<x> (preset debug)
#   x_bench.cc    a micro-benchmark with its own main, the program bench_<directory>_<x>
#   testing_x.cc  shared test helpers, the static library dlog_<module>_testing
#   the rest      the static library dlog_<module>
# A module links the modules that layers.txt allows it to include. <directory> is the nearest one with a README.

include(${CMAKE_CURRENT_LIST_DIR}/layers.cmake)
include(${CMAKE_CURRENT_LIST_DIR}/units.cmake)

# doctest's own code, compiled once for all modules and not optimised, because it is not under test.
add_custom_target(unit_tests)
add_library(dlog_doctest_main OBJECT EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/src/core/base/doctest_main.cc)
target_compile_features(dlog_doctest_main PRIVATE cxx_std_23)
target_include_directories(dlog_doctest_main PRIVATE ${CMAKE_SOURCE_DIR}/src/core)
target_compile_options(dlog_doctest_main PRIVATE -O0 -g0 -Wno-cpp)

# Precompiled headers halve the time of a clean build. `./dev check` finds the missing includes that they hide. Modules
# that use a node's cores precompile one more header.
set(DLOG_STANDARD_HEADERS <algorithm> <array> <charconv> <coroutine> <cstring> <deque> <expected> <functional>
    <map> <memory> <optional> <set> <span> <string> <string_view> <unordered_map> <utility> <variant> <vector>)
set(DLOG_NODE_HEADERS ${DLOG_STANDARD_HEADERS} [["node/core.h"]])
# CMake also includes the header by a path that differs between clones. That is unnecessary and causes ccache misses.
set(CMAKE_CXX_COMPILE_OPTIONS_USE_PCH -Xclang -include-pch -Xclang <PCH_FILE>)

# dlog_precompile(TARGET KEY HEADER...): targets with the same KEY share one precompiled header, which the first of them
# builds. They must be compiled with the same options.
function(dlog_precompile target key)
    # ccache gets hits with a precompiled header only if the header has no timestamp.
    target_compile_options(${target} PRIVATE "SHELL:-Xclang -fno-pch-timestamp")
    get_property(owner GLOBAL PROPERTY DLOG_PRECOMPILED_${key})
    if(owner)
        target_precompile_headers(${target} REUSE_FROM ${owner})
    else()
        target_precompile_headers(${target} PRIVATE ${ARGN})
        set_property(GLOBAL PROPERTY DLOG_PRECOMPILED_${key} ${target})
    endif()
endfunction()

# dlog_compile_as(TARGET HOT|COLD|TEST STANDARD|NODE) chooses the optimisation level and the precompiled headers.
#   HOT   -O2, and -O1 under ASan, where it compiles 1.7 times as long as -O0 and runs 5 times as fast
#   COLD  -Oz, which compiles a quarter faster: for code that does not run per record or per row
#   TEST  -O0 and fewer sanitizers, which halves the compile time; the library under test keeps both
function(dlog_compile_as target kind header_set)
    set(headers ${DLOG_${header_set}_HEADERS})
    if(kind STREQUAL "TEST")
        target_compile_options(${target} PRIVATE $<$<CONFIG:Release>:-O0>)
        set_target_properties(${target} PROPERTIES DLOG_IS_TEST ON)
        list(APPEND headers <doctest/doctest.h>)
        target_compile_options(${target} PRIVATE -Wno-cpp) # doctest includes <ciso646>, which is deprecated
    else()
        # glibc checks lengths only in optimised code.
        target_compile_definitions(${target} PRIVATE $<$<CONFIG:Release>:_FORTIFY_SOURCE=3>)
        # Clang 22's "undefined" omits this check. Code that includes DuckDB cannot have it: DuckDB hides its types.
        if(DLOG_SANITIZE MATCHES undefined)
            target_compile_options(${target} PRIVATE -fsanitize=vptr)
        endif()
    endif()
    if(kind STREQUAL "HOT" AND DLOG_SANITIZE MATCHES address)
        target_compile_options(${target} PRIVATE -O1)
    elseif(kind STREQUAL "COLD")
        target_compile_options(${target} PRIVATE $<$<CONFIG:Release>:-Oz>)
        set_target_properties(${target} PROPERTIES DLOG_IS_COLD ON)
    endif()
    dlog_precompile(${target} ${kind}_${header_set} ${headers})
endfunction()

# Line tables are three quarters of each of about 100 test programs. Symbols remain, and the other presets keep both.
add_library(dlog_strip_debug INTERFACE)
target_link_options(dlog_strip_debug INTERFACE $<$<CONFIG:Release>:LINKER:--strip-debug>)

# Links PROGRAM with the given libraries and their dependencies. The linker keeps the first copy of each template
# instance, so the hot modules come first: otherwise they would call copies that a cold module compiled for size.
function(dlog_link_hot_first program)
    target_link_libraries(${program} PRIVATE ${ARGN})
    set(pending ${ARGN})
    set(visited dlog_options dlog_blake3)
    while(pending)
        list(POP_FRONT pending next)
        if(NOT TARGET ${next})
            continue()
        endif()
        get_target_property(next ${next} NAME) # resolves an alias
        if(next IN_LIST visited)
            continue()
        endif()
        list(APPEND visited ${next})
        get_target_property(dependencies ${next} LINK_LIBRARIES)
        list(APPEND pending ${dependencies})
        get_target_property(is_cold ${next} DLOG_IS_COLD)
        if(NOT is_cold)
            target_sources(${program} PRIVATE $<TARGET_OBJECTS:${next}>)
        endif()
    endwhile()
endfunction()

# dlog_program(NAME MAIN LIBRARY...): a program that runs from the top of the build directory. MAIN has
# the form of an #include.
function(dlog_program name main)
    dlog_locate(${main} id file)
    add_executable(${name} ${file})
    target_link_libraries(${name} PRIVATE dlog_options ${ARGN})
    # Libraries lie beside the program or in ../lib/dlog, both in the build directory and in an installation.
    set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}
        BUILD_WITH_INSTALL_RPATH ON INSTALL_RPATH "$ORIGIN;$ORIGIN/../lib/dlog")
endfunction()

# A `dlog_program` that the node or a command starts.
function(dlog_component name)
    dlog_program(${name} ${ARGN})
    add_dependencies(components ${name})
    install(TARGETS ${name} COMPONENT program RUNTIME DESTINATION lib/dlog)
endfunction()

# Moves FILES from `sources` to the object library dlog_<module>_PART, which is compiled as KIND. Reads the variables of
# dlog_module_library_.
function(dlog_module_part_ part kind files)
    list(REMOVE_ITEM sources ${files})
    set(sources ${sources} PARENT_SCOPE)
    dlog_unite(${id}_${part} files)
    add_library(dlog_${id}_${part} OBJECT ${files})
    target_link_libraries(dlog_${id}_${part} PRIVATE dlog_options ${dependencies})
    dlog_compile_as(dlog_${id}_${part} ${kind} ${header_set})
    if(generated)
        add_dependencies(dlog_${id}_${part} dlog_${id}_messages)
    endif()
endfunction()

# Sets OUT to the `sources` that the further arguments name: x is the module's file x.cc, and x/ a subdirectory.
function(dlog_select_sources_ out)
    set(selected "")
    foreach(name IN LISTS ARGN)
        string(REGEX REPLACE "/$" "/.+" pattern ${name})
        set(found ${sources})
        list(FILTER found INCLUDE REGEX "/${module}/${pattern}\\.cc$")
        if(NOT found)
            message(FATAL_ERROR "The module ${module} has no source ${name}")
        endif()
        list(APPEND selected ${found})
    endforeach()
    set(${out} ${selected} PARENT_SCOPE)
endfunction()

# The library of a module. Reads the variables of dlog_module.
function(dlog_module_library_)
    dlog_generate_messages(${module} "${ARG_MESSAGE_FILES}" generated)
    if(generated AND (ARG_HOT OR ARG_COLD_FILES OR ARG_NOT_IN_NODE))
        add_custom_target(dlog_${id}_messages DEPENDS ${generated})
    endif()
    if(ARG_HOT)
        list(JOIN ARG_HOT "|" pattern)
        set(top /)
        if(. IN_LIST ARG_HOT)
            set(top "[^/]+")
        endif()
        set(hot ${sources})
        list(FILTER hot INCLUDE REGEX "/${module}/((${pattern})/[^/]+|${top})$")
        dlog_module_part_(hot HOT "${hot}")
        list(APPEND ARG_LIBRARIES dlog_${id}_hot)
    endif()
    if(ARG_COLD_FILES)
        dlog_select_sources_(cold ${ARG_COLD_FILES})
        dlog_module_part_(cold COLD "${cold}")
        list(APPEND ARG_LIBRARIES dlog_${id}_cold)
    endif()
    if(ARG_NOT_IN_NODE)
        dlog_select_sources_(late ${ARG_NOT_IN_NODE})
        dlog_module_part_(late HOT "${late}")
    endif()
    list(TRANSFORM ARG_SPLIT_AT PREPEND ${DLOG_DIR_${id}}/)
    dlog_unite(${id} sources ${ARG_SPLIT_AT})
    add_library(dlog_${id} STATIC ${sources} ${generated})
    # A thin archive refers to its objects. Copies of them would take 300 MB.
    set_target_properties(dlog_${id} PROPERTIES STATIC_LIBRARY_OPTIONS --thin)
    target_link_libraries(dlog_${id} PUBLIC dlog_options ${dependencies} PRIVATE ${ARG_LIBRARIES})
    if(ARG_NOT_IN_NODE)
        # ninja builds an archive as a whole, so these objects go directly into the programs that use the module.
        set(is_program $<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>)
        set(is_node $<STREQUAL:$<TARGET_PROPERTY:NAME>,dlog-server>)
        target_sources(dlog_${id} INTERFACE $<$<AND:${is_program},$<NOT:${is_node}>>:$<TARGET_OBJECTS:dlog_${id}_late>>)
    endif()
    if(ARG_DUCKDB)
        dlog_use_duckdb(dlog_${id})
    elseif(ARG_COLD)
        dlog_compile_as(dlog_${id} COLD ${header_set})
    else()
        dlog_compile_as(dlog_${id} HOT ${header_set})
    endif()
endfunction()

# Sets OUT to the program name of a fuzz target or benchmark, without its prefix.
function(dlog_program_name_ file out)
    get_filename_component(name ${file} NAME_WE)
    string(REGEX REPLACE "_(fuzz|bench)$" "" name ${name})
    get_filename_component(directory ${file} DIRECTORY)
    while(NOT EXISTS ${directory}/README.md)
        get_filename_component(directory ${directory} DIRECTORY)
    endwhile()
    get_filename_component(directory ${directory} NAME)
    set(${out} ${directory}_${name} PARENT_SCOPE)
endfunction()

# The tests, benchmarks and fuzz targets among FILES, for the library dlog_ID. USES are the ids of the modules that they
# may include. The further arguments are other libraries for them.
function(dlog_module_tests id header_set files uses)
    set(libraries dlog_${id} ${ARGN})
    foreach(used IN ITEMS ${id} ${uses})
        list(APPEND libraries dlog_${used} $<TARGET_NAME_IF_EXISTS:dlog_${used}_testing>)
    endforeach()
    dlog_closure(linked ${id} ${uses})
    if(daemon IN_LIST linked)
        list(APPEND libraries dlog_node_features)
    endif()
    foreach(kind test fuzz bench)
        set(${kind} ${files})
        list(FILTER ${kind} INCLUDE REGEX "_${kind}\\.cc$")
    endforeach()
    if(test)
        dlog_unite(${id}_test test)
        add_executable(test_${id} EXCLUDE_FROM_ALL ${test} $<TARGET_OBJECTS:dlog_doctest_main>)
        add_dependencies(unit_tests test_${id})
        target_link_libraries(test_${id} PRIVATE ${libraries} dlog_strip_debug)
        dlog_compile_as(test_${id} TEST ${header_set})
        add_test(NAME ${id} COMMAND test_${id} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
    endif()
    foreach(file IN LISTS bench)
        dlog_program_name_(${file} name)
        add_executable(bench_${name} EXCLUDE_FROM_ALL ${file})
        target_link_libraries(bench_${name} PRIVATE ${libraries})
    endforeach()
    if(DLOG_SANITIZE MATCHES "fuzzer")
        foreach(file IN LISTS fuzz)
            dlog_program_name_(${file} name)
            add_executable(fuzz_${name} EXCLUDE_FROM_ALL ${file})
            target_link_libraries(fuzz_${name} PRIVATE ${libraries})
            target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
        endforeach()
    endif()
endfunction()

set(DLOG_NOT_IN_LIBRARY "(/testing_[a-z_]+|_test|_fuzz|_bench|_main)\\.cc$")

# dlog_module(NAME [COLD [HOT directories...] | COLD_FILES names... | DUCKDB] [NOT_IN_NODE names...]
#           [SPLIT_AT prefixes...] [LIBRARIES libs...] [TEST_LIBRARIES libs...] [MESSAGE_FILES count])
#   COLD           compiles the module for size, except the subdirectories in HOT, where . is its own
#   COLD_FILES     compiles only these for size: x is the file x.cc, and x/ a subdirectory. The additional unit
#                  pays off only for thousands of lines of coroutines.
#   NOT_IN_NODE    files that dlog-server does not need, so that the first ./run compiles them while it serves
#   DUCKDB         the module includes DuckDB's headers
#   SPLIT_AT       file name prefixes at which another translation unit begins, for a large module (units.cmake)
#   MESSAGE_FILES  the number of files for the codecs of a directory schema/; the default is 1
function(dlog_module module)
    cmake_parse_arguments(ARG "COLD;DUCKDB" "MESSAGE_FILES"
        "HOT;COLD_FILES;NOT_IN_NODE;SPLIT_AT;LIBRARIES;TEST_LIBRARIES" ${ARGN})
    string(REPLACE "/" "_" id ${module})
    list(TRANSFORM DLOG_USES_${id} PREPEND dlog_ OUTPUT_VARIABLE dependencies)
    dlog_module_files(${module} *.cc files)
    set(sources ${files})
    set(testing ${files})
    list(FILTER sources EXCLUDE REGEX ${DLOG_NOT_IN_LIBRARY})
    list(FILTER testing INCLUDE REGEX "/testing_[a-z_]+\\.cc$")
    list(FILTER testing EXCLUDE REGEX "_test\\.cc$")

    set(header_set STANDARD)
    if(id STREQUAL node OR "dlog_node" IN_LIST dependencies)
        set(header_set NODE)
    endif()
    dlog_module_library_()

    if(testing)
        dlog_unite(${id}_testing testing)
        add_library(dlog_${id}_testing STATIC EXCLUDE_FROM_ALL ${testing})
        target_link_libraries(dlog_${id}_testing PUBLIC dlog_${id})
        dlog_compile_as(dlog_${id}_testing HOT ${header_set})
    endif()
    dlog_module_tests(${id} ${header_set} "${files}" "${DLOG_USES_${id}};${DLOG_TEST_USES_${id}}" ${ARG_TEST_LIBRARIES})
endfunction()
