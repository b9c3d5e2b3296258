# Builds product code with a planted bug, for tests that must detect it.

# dlog_mutant(NAME FILE OLD NEW): the object library mutant_NAME, which is FILE ("module/file.cc") with the single
# occurrence of OLD replaced by NEW. In a program that links it, it overrides that file of the module's library.
function(dlog_mutant name source old new)
    get_filename_component(file ${source} NAME)
    dlog_locate(${source} id original)
    if(NOT original IN_LIST DLOG_SEPARATE_FILES)
        message(FATAL_ERROR "${source} has a mutant: pass it to dlog_compile_separately")
    endif()
    set(mutant ${CMAKE_BINARY_DIR}/generated/mutants/${name}/${file})
    add_custom_command(OUTPUT ${mutant}
        COMMAND ${CMAKE_COMMAND} -DSOURCE=${original} -DOLD=${old} -DNEW=${new} -DOUTPUT=${mutant}
                -P ${CMAKE_SOURCE_DIR}/cmake/mutate.cmake
        DEPENDS ${original} ${CMAKE_SOURCE_DIR}/cmake/mutate.cmake VERBATIM)
    add_library(mutant_${name} OBJECT ${mutant})
    target_link_libraries(mutant_${name} PRIVATE dlog_${id})
    dlog_compile_as(mutant_${name} HOT STANDARD)
endfunction()

# dlog_unit_canary(ID NAME FILE OLD NEW): the program test_ID_NAME, which is test_ID with a mutant.
function(dlog_unit_canary id name)
    dlog_mutant(${id}_${name} "${ARGV2}" "${ARGV3}" "${ARGV4}")
    add_executable(test_${id}_${name} $<TARGET_OBJECTS:test_${id}> $<TARGET_OBJECTS:dlog_doctest_main>)
    get_target_property(libraries test_${id} LINK_LIBRARIES)
    target_link_libraries(test_${id}_${name} PRIVATE mutant_${id}_${name} ${libraries})
endfunction()
