# A module is a subdirectory of a directory in src/, or that directory itself (base, client). File names determine the
# targets:
#   x_test.cc     unit tests, linked into the program test_<module>; the target unit_tests is all of these
#   x_fuzz.cc     a libFuzzer target, the program fuzz_<module>_<x> (preset debug)
#   x_bench.cc    a micro-benchmark with its own main, the program bench_<module>_<x>
#   testing_x.cc  shared test helpers, the static library dlog_<module>_testing
#   the rest      the static library dlog_<module>
# A module links the modules that layers.txt allows it to include.

include(${CMAKE_CURRENT_LIST_DIR}/units.cmake)

file(STRINGS ${CMAKE_SOURCE_DIR}/layers.txt DLOG_LAYERS REGEX "^[a-z/]+:")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/layers.txt)

# Sets OUT to the module's directory: the one with its README.
function(dlog_module_directory module out)
    file(GLOB readme ${CMAKE_SOURCE_DIR}/src/${module}/README.md ${CMAKE_SOURCE_DIR}/src/*/${module}/README.md)
    list(LENGTH readme count)
    if(NOT count EQUAL 1)
        message(FATAL_ERROR "src/ has ${count} directories for the module '${module}' with a README.md")
    endif()
    get_filename_component(dir ${readme} DIRECTORY)
    set(${out} ${dir} PARENT_SCOPE)
endfunction()

function(dlog_module_dependencies module out)
    set(is_known FALSE)
    set(all)
    foreach(line IN LISTS DLOG_LAYERS)
        # The modules within a module are compiled into its library.
        if(line MATCHES "^${module}(/[a-z]+)?:(.*)$")
            set(is_known TRUE)
            string(STRIP "${CMAKE_MATCH_2}" names)
            string(REPLACE " " ";" names "${names}")
            list(APPEND all ${names})
        endif()
    endforeach()
    if(NOT is_known)
        message(FATAL_ERROR "layers.txt has no line for the module '${module}'")
    endif()
    list(TRANSFORM all REPLACE "/.*" "")
    list(REMOVE_ITEM all ${module})
    list(REMOVE_DUPLICATES all)
    list(TRANSFORM all PREPEND dlog_)
    set(${out} ${all} PARENT_SCOPE)
endfunction()

# doctest's own code, compiled once for all modules and not optimised, because it is not under test.
add_custom_target(unit_tests)
add_library(dlog_doctest_main OBJECT EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/src/base/doctest_main.cc)
target_compile_features(dlog_doctest_main PRIVATE cxx_std_23)
target_include_directories(dlog_doctest_main PRIVATE ${CMAKE_SOURCE_DIR}/src)
target_compile_options(dlog_doctest_main PRIVATE -O0 -g0)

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
#   HOT   -O2
#   COLD  -Oz, which compiles a quarter faster: for code that does not run per record or per row
#   TEST  -O0 and fewer sanitizers, which halves the compile time; the library under test keeps both
function(dlog_compile_as target kind header_set)
    set(headers ${DLOG_${header_set}_HEADERS})
    if(kind STREQUAL "TEST")
        target_compile_options(${target} PRIVATE $<$<CONFIG:Release>:-O0>)
        set_target_properties(${target} PROPERTIES DLOG_IS_TEST ON)
        list(APPEND headers <doctest/doctest.h>)
    else()
        # glibc checks lengths only in optimised code.
        target_compile_definitions(${target} PRIVATE $<$<CONFIG:Release>:_FORTIFY_SOURCE=3>)
    endif()
    if(kind STREQUAL "COLD")
        target_compile_options(${target} PRIVATE $<$<CONFIG:Release>:-Oz>)
        set_target_properties(${target} PROPERTIES DLOG_IS_COLD ON)
    endif()
    dlog_precompile(${target} ${kind}_${header_set} ${headers})
endfunction()

# Line tables are three quarters of each of about 100 test programs. Symbols remain, and the other presets keep both.
add_library(dlog_strip_debug INTERFACE)
target_link_options(dlog_strip_debug INTERFACE $<$<CONFIG:Release>:LINKER:--strip-debug>)

# Links PROGRAM with LIBRARY and its dependencies. The linker keeps the first copy of each template instance, so the hot
# modules come first: otherwise they would call copies that a cold module compiled for size.
function(dlog_link_hot_first program library)
    target_link_libraries(${program} PRIVATE ${library})
    set(pending ${library})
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

# The library of a module. Reads the variables of dlog_module.
function(dlog_module_library_)
    if(EXISTS ${dir}/schema)
        if(NOT ARG_MESSAGE_FILES)
            set(ARG_MESSAGE_FILES 1)
        endif()
        dlog_generate_messages(${module} GROUPS ${ARG_MESSAGE_FILES} OUT generated)
    endif()
    if(ARG_EXCEPT)
        set(hot ${sources})
        list(FILTER hot INCLUDE REGEX "/${module}/(${ARG_EXCEPT})/[^/]+$")
        list(REMOVE_ITEM sources ${hot})
        dlog_unite(${module}_hot hot)
        add_library(dlog_${module}_hot OBJECT ${hot})
        target_link_libraries(dlog_${module}_hot PRIVATE dlog_options ${dependencies})
        dlog_compile_as(dlog_${module}_hot HOT ${header_set})
        list(APPEND ARG_LIBRARIES dlog_${module}_hot)
    endif()
    list(TRANSFORM ARG_SPLIT_AT PREPEND ${dir}/)
    dlog_unite(${module} sources ${ARG_SPLIT_AT})
    add_library(dlog_${module} STATIC ${sources} ${generated})
    # A thin archive refers to its objects. Copies of them would take 300 MB.
    set_target_properties(dlog_${module} PROPERTIES STATIC_LIBRARY_OPTIONS --thin)
    target_link_libraries(dlog_${module} PUBLIC dlog_options ${dependencies} PRIVATE ${ARG_LIBRARIES})
    if(ARG_COLD)
        dlog_compile_as(dlog_${module} COLD ${header_set})
    else()
        dlog_compile_as(dlog_${module} HOT ${header_set})
    endif()
endfunction()

# dlog_module(NAME [COLD [EXCEPT regex]] [SPLIT_AT prefixes...] [LIBRARIES libs...] [TEST_LIBRARIES libs...]
#           [MESSAGE_FILES count])
#   COLD           compiles the module for size, except the subdirectories that match EXCEPT
#   SPLIT_AT       file name prefixes at which another translation unit begins, for a large module (units.cmake)
#   MESSAGE_FILES  the number of files for the codecs of the directory schema/; the default is 1
function(dlog_module module)
    cmake_parse_arguments(ARG "COLD" "EXCEPT;MESSAGE_FILES" "SPLIT_AT;LIBRARIES;TEST_LIBRARIES" ${ARGN})
    dlog_module_dependencies(${module} dependencies)
    dlog_module_directory(${module} dir)

    file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${dir}/*.cc)
    set(testing ${sources})
    set(tests ${sources})
    set(fuzzers ${sources})
    set(benches ${sources})
    list(FILTER sources EXCLUDE REGEX "(/testing_[a-z_]+|_test|_fuzz|_bench|_main)\\.cc$")
    list(FILTER testing INCLUDE REGEX "/testing_[a-z_]+\\.cc$")
    list(FILTER testing EXCLUDE REGEX "_test\\.cc$")
    list(FILTER tests INCLUDE REGEX "_test\\.cc$")
    list(FILTER fuzzers INCLUDE REGEX "_fuzz\\.cc$")
    list(FILTER benches INCLUDE REGEX "_bench\\.cc$")

    set(header_set STANDARD)
    if(module STREQUAL node OR "dlog_node" IN_LIST dependencies)
        set(header_set NODE)
    endif()
    dlog_module_library_()

    if(testing)
        dlog_unite(${module}_testing testing)
        add_library(dlog_${module}_testing STATIC EXCLUDE_FROM_ALL ${testing})
        target_link_libraries(dlog_${module}_testing PUBLIC dlog_${module})
        dlog_compile_as(dlog_${module}_testing HOT ${header_set})
        list(APPEND ARG_TEST_LIBRARIES dlog_${module}_testing)
    endif()
    if(tests)
        dlog_unite(${module}_test tests)
        add_executable(test_${module} EXCLUDE_FROM_ALL ${tests} $<TARGET_OBJECTS:dlog_doctest_main>)
        add_dependencies(unit_tests test_${module})
        target_link_libraries(test_${module} PRIVATE dlog_${module} ${ARG_TEST_LIBRARIES} dlog_strip_debug)
        dlog_compile_as(test_${module} TEST ${header_set})
        add_test(NAME ${module} COMMAND test_${module} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
    endif()
    foreach(file IN LISTS benches)
        get_filename_component(name ${file} NAME_WE)
        string(REGEX REPLACE "_bench$" "" name ${name})
        add_executable(bench_${module}_${name} EXCLUDE_FROM_ALL ${file})
        target_link_libraries(bench_${module}_${name} PRIVATE dlog_${module})
    endforeach()
    dlog_fuzz_targets(${module} "${fuzzers}" dlog_${module} ${ARG_TEST_LIBRARIES})
endfunction()

# The further arguments are the libraries to link.
function(dlog_fuzz_targets module files)
    if(NOT DLOG_SANITIZE MATCHES "fuzzer")
        return()
    endif()
    foreach(file IN LISTS files)
        get_filename_component(name ${file} NAME_WE)
        string(REGEX REPLACE "_fuzz$" "" name ${name})
        add_executable(fuzz_${module}_${name} EXCLUDE_FROM_ALL ${file})
        target_link_libraries(fuzz_${module}_${name} PRIVATE ${ARGN})
        target_link_options(fuzz_${module}_${name} PRIVATE -fsanitize=fuzzer)
    endforeach()
endfunction()
