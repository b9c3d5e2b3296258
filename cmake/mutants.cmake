# Builds product code with a planted bug, for tests that must detect it.

# dlog_mutant(NAME FILE OLD NEW): the object library mutant_NAME, which is FILE ("module/file.cc") with the single
# occurrence of OLD replaced by NEW. In a program that links it, it overrides that file of the module's library.
function(dlog_mutant name source old new)
    get_filename_component(file ${source} NAME)
    get_filename_component(module ${source} DIRECTORY)
    string(REGEX REPLACE "/.*" "" module ${module})
    dlog_module_directory(${module} original)
    string(REGEX REPLACE "^[a-z]+" "${original}" original ${source})
    if(NOT original IN_LIST DLOG_SEPARATE_FILES)
        message(FATAL_ERROR "${source} has a mutant: add it to the separately compiled files in src/CMakeLists.txt")
    endif()
    set(mutant ${CMAKE_BINARY_DIR}/generated/mutants/${name}/${file})
    add_custom_command(OUTPUT ${mutant}
        COMMAND ${CMAKE_COMMAND} -DSOURCE=${original} -DOLD=${old} -DNEW=${new} -DOUTPUT=${mutant}
                -P ${CMAKE_SOURCE_DIR}/cmake/mutate.cmake
        DEPENDS ${original} ${CMAKE_SOURCE_DIR}/cmake/mutate.cmake VERBATIM)
    add_library(mutant_${name} OBJECT ${mutant})
    target_link_libraries(mutant_${name} PRIVATE dlog_${module})
    dlog_compile_as(mutant_${name} HOT STANDARD)
endfunction()
