# A feature is a directory in src/features. Its CMakeLists.txt builds its modules, and registers them with the programs.

file(GLOB DLOG_ALL_FEATURES CONFIGURE_DEPENDS RELATIVE ${CMAKE_SOURCE_DIR}/src/features
    ${CMAKE_SOURCE_DIR}/src/features/*/CMakeLists.txt)
list(TRANSFORM DLOG_ALL_FEATURES REPLACE "/.*" "")
set(DLOG_FEATURES all CACHE STRING "The features to build: all, none, or a list of directories in src/features")
if(DLOG_FEATURES STREQUAL all)
    set(DLOG_BUILT_FEATURES ${DLOG_ALL_FEATURES})
elseif(NOT DLOG_FEATURES STREQUAL none)
    set(DLOG_BUILT_FEATURES ${DLOG_FEATURES})
endif()

# dlog_feature(NAME [NODE module] [ENGINE module] [COMMANDS module [PROGRAM]] [NEEDS feature]): each module defines a
# function in the namespace dlog::NAME, which its program calls.
#   NODE      daemon::Feature node_feature(): settings, parts and routes (daemon/feature.h)
#   ENGINE    contract::EngineFeature engine_feature(): statements, functions and APIs (contract/engine_feature.h)
#   COMMANDS  cli::CommandSet commands() (cli/command.h)
#   PROGRAM   the commands run in the program dlog-NAME (cli/feature_program.h), which ./run must list
#   NEEDS     another feature, whose requests this one sends
function(dlog_feature name)
    cmake_parse_arguments(ARG "PROGRAM" "NODE;ENGINE;COMMANDS;NEEDS" "" ${ARGN})
    if(ARG_NEEDS AND NOT ARG_NEEDS IN_LIST DLOG_BUILT_FEATURES)
        message(FATAL_ERROR "The feature ${name} needs the feature ${ARG_NEEDS}: add it to DLOG_FEATURES")
    endif()
    foreach(side NODE ENGINE COMMANDS)
        if(ARG_${side})
            string(REPLACE "/" "_" id ${ARG_${side}})
            if(side STREQUAL "COMMANDS" AND ARG_PROGRAM)
                dlog_feature_program_(${name} dlog_${id})
                set(id ${name}_definitions)
            endif()
            set_property(GLOBAL APPEND PROPERTY DLOG_${side}_NAMES ${name})
            set_property(GLOBAL APPEND PROPERTY DLOG_${side}_LIBRARIES dlog_${id})
        endif()
    endforeach()
endfunction()

# The program dlog-NAME, from cli/NAME_main.cc and LIBRARY, and the library dlog_NAME_definitions, which has only
# cli/commands.cc and is all that `dlog` links.
function(dlog_feature_program_ name library)
    add_library(dlog_${name}_definitions STATIC cli/commands.cc)
    target_link_libraries(dlog_${name}_definitions PUBLIC dlog_cli)
    dlog_compile_as(dlog_${name}_definitions COLD STANDARD)

    dlog_program(dlog-${name} ${name}/cli/${name}_main.cc)
    dlog_link_hot_first(dlog-${name} ${library})
    target_link_libraries(dlog-${name} PRIVATE dlog_node_features) # the module cli needs the node's settings
    add_dependencies(programs dlog-${name})
    install(TARGETS dlog-${name} COMPONENT program RUNTIME DESTINATION lib/dlog)
endfunction()

# Generates the library TARGET, whose function LIST returns the result of each feature's FUNCTION. HEADER declares LIST.
function(dlog_feature_list_ target side header type list function)
    get_property(names GLOBAL PROPERTY DLOG_${side}_NAMES)
    get_property(libraries GLOBAL PROPERTY DLOG_${side}_LIBRARIES)
    set(text "#include \"${header}\"\n\n")
    set(calls "")
    foreach(name IN LISTS names)
        string(APPEND text "namespace dlog::${name} { ${type} ${function}(); }\n")
        string(APPEND calls "dlog::${name}::${function}(), ")
    endforeach()
    string(APPEND text "\nconst std::vector<dlog::${type}>& dlog::${list}() {\n"
        "    static const std::vector<dlog::${type}> all{${calls}};\n    return all;\n}\n")
    file(CONFIGURE OUTPUT ${DLOG_GENERATED}/${target}.cc CONTENT "${text}" @ONLY)
    dlog_locate(${header} id file)
    add_library(${target} STATIC ${DLOG_GENERATED}/${target}.cc)
    target_link_libraries(${target} PUBLIC dlog_${id} ${libraries})
    dlog_compile_as(${target} COLD STANDARD)
endfunction()

# Generates daemon/built_features.h, with which a test of the core skips a case: doctest::skip(!daemon::built::proofs).
function(dlog_built_features_)
    set(text "#pragma once\n\n")
    foreach(name IN LISTS DLOG_ALL_FEATURES)
        set(is_built false)
        if(name IN_LIST DLOG_BUILT_FEATURES)
            set(is_built true)
        endif()
        string(APPEND text "namespace dlog::daemon::built { inline constexpr bool ${name} = ${is_built}; }\n")
    endforeach()
    file(CONFIGURE OUTPUT ${DLOG_GENERATED}/daemon/built_features.h CONTENT "${text}" @ONLY)
endfunction()

# Call it after the last dlog_feature.
function(dlog_feature_lists)
    dlog_built_features_()
    dlog_feature_list_(dlog_node_features NODE daemon/feature.h daemon::Feature daemon::features node_feature)
    dlog_feature_list_(dlog_engine_features ENGINE runner/features.h contract::EngineFeature runner::engine_features
        engine_feature)
    dlog_feature_list_(dlog_feature_commands COMMANDS cli/program/features.h cli::CommandSet cli::feature_commands
        commands)
endfunction()
