# Reads layers.txt. A module's id is its name with `_` for `/`, as in the target dlog_tiers_node.
#   DLOG_ROOTS           the include directories: a file is included as "module/file.h"
#   DLOG_MODULES         all modules, by name
#   DLOG_ENGINE_MODULES  those that form the library dlog_engine
#   DLOG_DIR_<id>        the module's directory
#   DLOG_USES_<id>       the ids of the modules that it includes
#   DLOG_TEST_USES_<id>  the ids of those that only its tests include

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/layers.txt)
file(STRINGS ${CMAKE_SOURCE_DIR}/layers.txt lines REGEX "^[^#]")
foreach(line IN LISTS lines)
    if(line MATCHES "^\\[(.+)\\]$")
        set(root ${CMAKE_SOURCE_DIR}/${CMAKE_MATCH_1})
        list(APPEND DLOG_ROOTS ${root})
    elseif(line MATCHES "^@engine (.+)$")
        string(REPLACE " " ";" names ${CMAKE_MATCH_1})
        list(APPEND DLOG_ENGINE_MODULES ${names})
    elseif(line MATCHES "^([a-z/]+):([^|]*)[|]?(.*)$")
        list(APPEND DLOG_MODULES ${CMAKE_MATCH_1})
        string(REPLACE "/" "_" id ${CMAKE_MATCH_1})
        set(DLOG_DIR_${id} ${root}/${CMAKE_MATCH_1})
        separate_arguments(DLOG_USES_${id} UNIX_COMMAND "${CMAKE_MATCH_2}")
        separate_arguments(DLOG_TEST_USES_${id} UNIX_COMMAND "${CMAKE_MATCH_3}")
        string(REPLACE "/" "_" DLOG_USES_${id} "${DLOG_USES_${id}}")
        string(REPLACE "/" "_" DLOG_TEST_USES_${id} "${DLOG_TEST_USES_${id}}")
    endif()
endforeach()
list(REMOVE_DUPLICATES DLOG_ROOTS)

# Sets OUT to the further arguments, which are ids, and to all modules that they use directly or indirectly.
function(dlog_closure out)
    set(pending ${ARGN})
    set(found "")
    while(pending)
        list(POP_FRONT pending id)
        if(NOT id IN_LIST found)
            list(APPEND found ${id})
            list(APPEND pending ${DLOG_USES_${id}})
        endif()
    endwhile()
    set(${out} ${found} PARENT_SCOPE)
endfunction()

# Sets OUT to the id of the innermost module that contains PATH, which has the form of an #include, and FILE_OUT to
# its absolute path.
function(dlog_locate path out file_out)
    set(module ${path})
    while(NOT module IN_LIST DLOG_MODULES)
        get_filename_component(module "${module}" DIRECTORY)
        if(NOT module)
            message(FATAL_ERROR "layers.txt has no module for ${path}")
        endif()
    endwhile()
    string(REPLACE "/" "_" id ${module})
    string(LENGTH ${module} length)
    string(SUBSTRING ${path} ${length} -1 rest)
    set(${out} ${id} PARENT_SCOPE)
    set(${file_out} ${DLOG_DIR_${id}}${rest} PARENT_SCOPE)
endfunction()

# Sets OUT to the module's files that match PATTERN, without those of the modules in its subdirectories.
function(dlog_module_files module pattern out)
    string(REPLACE "/" "_" id ${module})
    if(NOT DLOG_DIR_${id})
        message(FATAL_ERROR "layers.txt has no line for the module '${module}'")
    endif()
    file(GLOB_RECURSE files CONFIGURE_DEPENDS RELATIVE ${DLOG_DIR_${id}} ${DLOG_DIR_${id}}/${pattern})
    foreach(other IN LISTS DLOG_MODULES)
        if(other MATCHES "^${module}/(.+)$")
            list(FILTER files EXCLUDE REGEX "^${CMAKE_MATCH_1}/")
        endif()
    endforeach()
    list(TRANSFORM files PREPEND ${DLOG_DIR_${id}}/)
    set(${out} ${files} PARENT_SCOPE)
endfunction()
