# A module with message schemas keeps them in its directory schema/ (the format: protocol/schema/README.md).
# `#include "metadata/messages/<schema file>.h"` finds the structs, in the namespace dlog::metadata.

# PLACE is the directory that contains schema/, in the form of an #include.
function(dlog_schema_generator_ what place out_dir groups outputs)
    dlog_locate(${place} id directory)
    set(generator ${DLOG_DIR_protocol}/generate.py)
    file(GLOB schemas CONFIGURE_DEPENDS ${directory}/schema/*.kafka)
    add_custom_command(
        OUTPUT ${outputs}
        COMMAND Python3::Interpreter -B ${generator} ${what} --directory ${place} --out ${out_dir}
                --groups ${groups} ${schemas}
        DEPENDS ${schemas} ${generator} ${DLOG_DIR_protocol}/schema_file.py
        COMMENT "Generating the ${what} of ${place}/schema"
        VERBATIM)
endfunction()

# Generates the codecs of each of the module's directories schema/ in GROUPS source files, or in one if that is empty.
# Sets OUT to all generated files.
function(dlog_generate_messages module groups out)
    if(NOT groups)
        set(groups 1)
    endif()
    math(EXPR last "${groups} - 1")
    dlog_module_files(${module} *.kafka schemas)
    string(REPLACE "/" "_" id ${module})
    set(places "")
    foreach(schema IN LISTS schemas)
        file(RELATIVE_PATH path ${DLOG_DIR_${id}} ${schema})
        string(REGEX MATCH "^(.+)/schema/(.+)[.]kafka$" path ${module}/${path})
        set(place ${CMAKE_MATCH_1})
        list(APPEND places ${place})
        list(APPEND names_${place} ${CMAKE_MATCH_2}.h)
        file(STRINGS ${schema} apis REGEX "^api " LIMIT_COUNT 1)
        if(apis)
            list(APPEND names_${place} api_key.h api_table.h)
        endif()
    endforeach()
    list(REMOVE_DUPLICATES places)
    set(all "")
    foreach(place IN LISTS places)
        set(outputs ${names_${place}})
        list(REMOVE_DUPLICATES outputs)
        foreach(number RANGE ${last})
            list(APPEND outputs messages_${number}.cc)
        endforeach()
        list(TRANSFORM outputs PREPEND ${DLOG_GENERATED}/${place}/messages/)
        dlog_schema_generator_(codec ${place} ${DLOG_GENERATED}/${place}/messages ${groups} "${outputs}")
        list(APPEND all ${outputs})
    endforeach()
    set(${out} ${all} PARENT_SCOPE)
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
