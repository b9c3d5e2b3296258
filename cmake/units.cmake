# Unity builds. The source files of a module are compiled as one translation unit, so that its headers are parsed, and
# its templates instantiated and optimised, only once (docs/decisions/0037). File-private names must therefore be unique
# within a module, which tools/check/private_names.py enforces.
#
# CMake's UNITY_BUILD is not used: it includes files by absolute path, so clones would not share the compiler cache.

# ./dev lists the files that are being edited here. They are compiled separately, which takes seconds.
set(edited ${CMAKE_BINARY_DIR}/edited.txt)
if(NOT EXISTS ${edited})
    file(TOUCH ${edited})
endif()
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${edited})
file(STRINGS ${edited} DLOG_SEPARATE_FILES)
list(TRANSFORM DLOG_SEPARATE_FILES PREPEND ${CMAKE_SOURCE_DIR}/)

# Excludes files from the units of the modules that this directory defines afterwards. The paths have the form of an
# #include.
function(dlog_compile_separately)
    foreach(path IN LISTS ARGN)
        dlog_locate(${path} id file)
        list(APPEND DLOG_SEPARATE_FILES ${file})
    endforeach()
    set(DLOG_SEPARATE_FILES ${DLOG_SEPARATE_FILES} PARENT_SCOPE)
endfunction()

# dlog_unite(NAME VARIABLE [BOUNDARY...]) replaces the absolute paths in VARIABLE by units/NAME_<n>.cc, which include
# them. The files in DLOG_SEPARATE_FILES stay as they are.
#
# Each BOUNDARY is a path prefix at which, in alphabetical order, another unit begins. Unlike a fixed batch size, this
# moves no file to another unit when one is added.
function(dlog_unite name variable)
    set(result "")
    set(numbers "")
    foreach(file IN LISTS ${variable})
        if(file IN_LIST DLOG_SEPARATE_FILES)
            list(APPEND result ${file})
            continue()
        endif()
        set(number 0)
        foreach(boundary IN LISTS ARGN)
            if(file STRGREATER_EQUAL boundary)
                math(EXPR number "${number} + 1")
            endif()
        endforeach()
        file(RELATIVE_PATH path ${CMAKE_SOURCE_DIR}/src ${file})
        string(APPEND includes_${number} "#include \"${path}\"\n")
        list(APPEND numbers ${number})
    endforeach()
    list(REMOVE_DUPLICATES numbers)
    foreach(number IN LISTS numbers)
        set(unit ${CMAKE_BINARY_DIR}/units/${name}_${number}.cc)
        file(CONFIGURE OUTPUT ${unit} CONTENT "${includes_${number}}")
        list(APPEND result ${unit})
    endforeach()
    set(${variable} ${result} PARENT_SCOPE)
endfunction()
