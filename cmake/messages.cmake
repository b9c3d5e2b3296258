# A module with message schemas keeps them in its directory schema/ (the format: src/format/protocol/schema/README.md).
# `#include "metadata/messages/<schema file>.h"` finds the structs, in the namespace dlog::metadata.

find_package(Python3 3.9 REQUIRED COMPONENTS Interpreter)
set(DLOG_GENERATED ${CMAKE_BINARY_DIR}/generated)
target_include_directories(dlog_options INTERFACE ${DLOG_GENERATED})

function(dlog_schema_generator_ what module out_dir groups outputs)
    dlog_module_directory(${module} directory)
    set(generator ${CMAKE_SOURCE_DIR}/src/format/protocol/generate.py)
    file(GLOB schemas CONFIGURE_DEPENDS ${directory}/schema/*.kafka)
    add_custom_command(
        OUTPUT ${outputs}
        COMMAND Python3::Interpreter -B ${generator} ${what} --module ${module} --out ${out_dir}
                --groups ${groups} ${schemas}
        DEPENDS ${schemas} ${generator} ${CMAKE_SOURCE_DIR}/src/format/protocol/schema_file.py
        COMMENT "Generating the ${what} of ${module}/schema"
        VERBATIM)
endfunction()

# Generates the codecs in GROUPS source files and sets OUT to all generated files.
function(dlog_generate_messages module)
    cmake_parse_arguments(ARG "" "GROUPS;OUT" "" ${ARGN})
    set(dir ${DLOG_GENERATED}/${module}/messages)
    set(outputs "")
    dlog_module_directory(${module} directory)
    file(GLOB schemas CONFIGURE_DEPENDS ${directory}/schema/*.kafka)
    set(has_apis FALSE)
    foreach(schema IN LISTS schemas)
        get_filename_component(name ${schema} NAME_WE)
        list(APPEND outputs ${dir}/${name}.h)
        file(STRINGS ${schema} apis REGEX "^api " LIMIT_COUNT 1)
        if(apis)
            set(has_apis TRUE)
        endif()
    endforeach()
    if(has_apis)
        list(APPEND outputs ${dir}/api_key.h ${dir}/api_table.h)
    endif()
    math(EXPR last "${ARG_GROUPS} - 1")
    foreach(number RANGE ${last})
        list(APPEND outputs ${dir}/messages_${number}.cc)
    endforeach()
    dlog_schema_generator_(codec ${module} ${dir} ${ARG_GROUPS} "${outputs}")
    set(${ARG_OUT} ${outputs} PARENT_SCOPE)
endfunction()

# The library dlog_<module>_cases, for tests and fuzz targets: every message with a filler of random values
# (protocol/message_case.h). Not part of any program.
function(dlog_generate_message_cases module)
    cmake_parse_arguments(ARG "" "GROUPS" "" ${ARGN})
    set(dir ${DLOG_GENERATED}/${module}/cases)
    set(outputs ${dir}/cases.cc)
    math(EXPR last "${ARG_GROUPS} - 1")
    foreach(number RANGE ${last})
        list(APPEND outputs ${dir}/cases_${number}.cc)
    endforeach()
    dlog_schema_generator_(cases ${module} ${dir} ${ARG_GROUPS} "${outputs}")
    # This code only fills test messages. Without optimisation and sanitizers it compiles three times faster in release
    # builds, and ten times faster in sanitizer builds.
    set_source_files_properties(${outputs} PROPERTIES COMPILE_OPTIONS "-O0;-g0;-fno-sanitize=all")
    add_library(dlog_${module}_cases STATIC EXCLUDE_FROM_ALL ${outputs})
    target_link_libraries(dlog_${module}_cases PUBLIC dlog_${module})
endfunction()
